pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
areg_unit_tests(LIBRARIES areg_server_store PkgConfig::LMDB Threads::Threads)
# The others start no thread.
foreach(test store_damage store_lmdb store_log store_thread)
    areg_threads_test(unit.server.store.${test})
endforeach()
foreach(test fragment_file register store store_checkpoints store_damage store_faults store_lmdb store_log
             store_memory store_mirror store_power store_rot store_systems store_thread)
    target_sources(test_server_store_${test} PRIVATE bench.c model.c)
endforeach()
target_sources(test_server_store_store_power PRIVATE tape.c)
target_link_options(test_server_store_store_log PRIVATE -Wl,--wrap=pthread_mutex_lock)
target_link_options(test_server_store_store_systems PRIVATE -Wl,--wrap=fstat,--wrap=fstatfs,--wrap=fstatvfs)
target_link_options(test_server_store_store_thread PRIVATE -Wl,--wrap=clock_gettime)
