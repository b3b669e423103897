areg_folder(PROGRAM areg LIBRARIES areg_client_cli libareg)
