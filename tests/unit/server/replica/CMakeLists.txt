areg_unit_tests(LIBRARIES test_fixture Threads::Threads)
target_sources(test_server_replica_memberships PRIVATE ../store/bench.c)
areg_threads_test(unit.server.replica.memberships)
