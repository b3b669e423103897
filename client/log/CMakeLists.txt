areg_folder(LIBRARIES areg_core)
