areg_unit_tests(THREADS LIBRARIES areg_server_daemon)
target_link_options(test_server_daemon_host PRIVATE -Wl,--wrap=fsync)

# The examples are files that the program accepts.
add_test(NAME unit.server.daemon.configs COMMAND aregd --check -c ${PROJECT_SOURCE_DIR}/configs/aregd.conf)
set_tests_properties(unit.server.daemon.configs PROPERTIES LABELS unit TIMEOUT 60)
