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
target_sources(test_server_store_store_checkpoints PRIVATE no_jitter.c)
target_sources(test_server_store_store_power PRIVATE tape.c)
target_link_options(test_server_store_fragment_file PRIVATE -Wl,--wrap=clock_gettime,--wrap=syscall)
target_link_options(test_server_store_store_checkpoints PRIVATE
    -Wl,--wrap=clock_gettime,--wrap=pthread_cond_signal,--wrap=pthread_cond_timedwait,--wrap=pthread_create
    -Wl,--wrap=pthread_mutex_unlock,--wrap=getrandom)
target_link_options(test_server_store_store_log PRIVATE -Wl,--wrap=pthread_mutex_lock)
target_link_options(test_server_store_store_systems PRIVATE -Wl,--wrap=fstat,--wrap=fstatfs,--wrap=fstatvfs)
target_link_options(test_server_store_store_thread PRIVATE -Wl,--wrap=clock_gettime)
# calls.c has a wrapper for each of these.
set(calls
    aligned_alloc calloc close faccessat fallocate fdatasync flock fstat fstatfs fstatvfs fsync ftruncate getrandom
    ioctl lseek malloc open openat pread pthread_mutex_unlock pwrite pwritev read realloc rmdir symlinkat unlinkat write
    mdb_cursor_close mdb_cursor_get mdb_cursor_open mdb_dbi_open mdb_del mdb_env_close mdb_env_create mdb_env_get_fd
    mdb_env_info mdb_env_open mdb_env_set_mapsize mdb_env_stat mdb_env_sync mdb_get mdb_put mdb_reader_check mdb_stat
    mdb_txn_abort mdb_txn_begin mdb_txn_commit mdb_txn_renew)
list(TRANSFORM calls PREPEND -Wl,--wrap=)
foreach(test store_calls store_files wal)
    target_sources(test_server_store_${test} PRIVATE bench.c calls.c)
    target_link_options(test_server_store_${test} PRIVATE ${calls})
endforeach()

foreach(test fragment_read store_counts store_errors timers)
    target_sources(test_server_store_${test} PRIVATE bench.c)
endforeach()
foreach(test fragment_read register store store_counts store_errors store_memory timers)
    target_sources(test_server_store_${test} PRIVATE samples.c)
endforeach()
foreach(test blocks memtable store_errors treap)
    target_sources(test_server_store_${test} PRIVATE ${PROJECT_SOURCE_DIR}/tests/fault/memory.c)
    target_link_options(test_server_store_${test} PRIVATE
        -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=aligned_alloc,--wrap=free)
endforeach()
target_link_options(test_server_store_memtable PRIVATE
    -Wl,--wrap=slice_compare,--wrap=mmap,--wrap=munmap,--wrap=madvise)
target_link_options(test_server_store_store_memory PRIVATE -Wl,--wrap=wal_replay_run)
target_link_options(test_server_store_treap PRIVATE -Wl,--wrap=slice_compare)
