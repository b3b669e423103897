pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
areg_unit_tests(LIBRARIES areg_server_store PkgConfig::LMDB Threads::Threads)
# The others start no thread.
foreach(test store_damage store_lmdb store_log)
    areg_threads_test(unit.server.store.${test})
endforeach()
foreach(test fragment_file register store store_damage store_faults store_lmdb store_log store_memory store_mirror
             store_rot)
    target_sources(test_server_store_${test} PRIVATE bench.c model.c)
endforeach()
