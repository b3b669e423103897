# It uses the inside of libareg, so it is linked with that, not with libareg.so.
areg_folder(SUBFOLDERS keys print LIBRARIES areg_reconfig_run areg_client_cli areg_client_lib)
