areg_folder(worker
    SOURCES lookout.c settler.c worker.c
    LIBRARIES areg_client areg_server areg_reconfig areg_store areg_core
    PLANTED)
