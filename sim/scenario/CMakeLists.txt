areg_folder(LIBRARIES areg_sim)
