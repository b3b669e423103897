# It uses the inside of libareg, so it is linked with that, not with libareg.so.
areg_folder(SUBFOLDERS keys print LIBRARIES areg_reconfig_plan areg_client_cli areg_client_health areg_client_lib)
