areg_unit_tests(THREADS LIBRARIES areg_server_daemon)
target_link_options(test_server_daemon_host PRIVATE -Wl,--wrap=fsync)

# The examples are files that the program accepts.
areg_test(unit.server.daemon.configs quick TIMEOUT 60
          COMMAND aregd --check -c ${PROJECT_SOURCE_DIR}/configs/aregd.conf)
