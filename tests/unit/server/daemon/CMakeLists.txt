foreach(name amendment cores genesis host keeper latency log peers refusals roll service settings troubles work writer)
    areg_unit_test(server/daemon ${name} LIBRARIES areg_daemon)
endforeach()
target_link_options(test_server_daemon_host PRIVATE -Wl,--wrap=fsync)

# The examples are files that the program accepts.
add_test(NAME unit.server.daemon.configs COMMAND aregd --check -c ${PROJECT_SOURCE_DIR}/configs/aregd.conf)
set_tests_properties(unit.server.daemon.configs PROPERTIES LABELS unit TIMEOUT 60)
