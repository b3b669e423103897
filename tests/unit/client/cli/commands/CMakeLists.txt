areg_unit_tests(LIBRARIES areg_client_cli_commands)
target_link_options(test_client_cli_commands_content PRIVATE -Wl,--wrap=fsync)
