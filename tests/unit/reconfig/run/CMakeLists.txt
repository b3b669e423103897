areg_unit_tests(LIBRARIES areg_reconfig_run)
target_link_options(test_reconfig_run_recovery_rescue_checks PRIVATE
                    -Wl,--wrap=hosts_ask,--wrap=client_address_of,--wrap=map_access)
# These compare the advice as status prints it.
target_link_libraries(test_reconfig_run_status_next_step PRIVATE areg_reconfig_cli)
target_link_libraries(test_reconfig_run_recovery_rescue_advice PRIVATE areg_reconfig_cli)
