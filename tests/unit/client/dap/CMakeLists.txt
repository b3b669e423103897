areg_unit_tests(LIBRARIES test_fixture)
target_link_options(test_client_dap_handoffs PRIVATE LINKER:--wrap=buffer_create)
