areg_unit_tests(LIBRARIES areg_reconfig_cli)
target_link_options(test_reconfig_cli_kept PRIVATE -Wl,--wrap=fsync)
target_link_options(test_reconfig_cli_rescue_checks PRIVATE -Wl,--wrap=hosts_ask,--wrap=client_address_of)
