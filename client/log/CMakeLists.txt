areg_folder(PLANTED LIBRARIES areg_core)
