areg_folder(PROGRAM areg-reconfig LIBRARIES areg_reconfig_cli)
