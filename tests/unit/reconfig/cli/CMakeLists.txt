areg_unit_tests(LIBRARIES areg_reconfig_cli)
target_link_options(test_reconfig_cli_plan_cache PRIVATE -Wl,--wrap=fsync)
