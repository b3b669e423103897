areg_unit_test(client/cli content LIBRARIES areg_client_cli)
target_link_options(test_client_cli_content PRIVATE -Wl,--wrap=fsync)
