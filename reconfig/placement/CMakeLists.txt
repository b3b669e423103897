areg_folder(LIBRARIES areg_core_text)
