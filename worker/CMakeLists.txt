areg_folder(worker
    SOURCES lookout.c mender.c repair.c scrubber.c settler.c survey.c worker.c
    LIBRARIES areg_client areg_server areg_reconfig areg_store areg_core
    PLANTED)
