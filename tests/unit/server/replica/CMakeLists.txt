areg_unit_tests(LIBRARIES test_fixture Threads::Threads)
target_sources(test_server_replica_memberships PRIVATE ../store/bench.c)
areg_threads_test(unit.server.replica.memberships)
target_link_options(test_server_replica_promises PRIVATE LINKER:--wrap=store_register_get,--wrap=store_register_put
                    LINKER:--wrap=store_ceiling_get,--wrap=store_ceiling_put,--wrap=store_link_get,--wrap=realloc)
target_link_options(test_server_replica_kept_reads PRIVATE LINKER:--wrap=store_link_get)
