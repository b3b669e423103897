areg_unit_tests(THREADS LIBRARIES areg_net_server)
target_link_options(test_net_socket_dealers PRIVATE -Wl,--wrap=getaddrinfo)
target_link_options(test_net_socket_lookup PRIVATE -Wl,--wrap=fork_guard_leave)
