areg_unit_tests(THREADS LIBRARIES areg_client_lib areg_net_server test_fixture)
# This one uses libareg.so.
set_property(TARGET test_client_lib_public PROPERTY LINK_LIBRARIES libareg areg_core PkgConfig::CMOCKA)
# Real sockets and replicas around the library's objects.
foreach(test direct handle submit hub wake_ups memory coordination encryption)
    target_sources(test_client_lib_${test} PRIVATE local_hosts.c)
endforeach()
foreach(test direct handle submit coordination encryption)
    target_sources(test_client_lib_${test} PRIVATE setting.c)
endforeach()
foreach(test calls admission combining leases clone hubs transactions)
    target_sources(test_client_lib_${test} PRIVATE local_hosts.c setting.c calling.c)
endforeach()
target_link_options(test_client_lib_hubs PRIVATE -Wl,--wrap=clock_gettime)
target_link_options(test_client_lib_wake_ups PRIVATE -Wl,--wrap=epoll_wait,--wrap=value_hold)
target_link_options(test_client_lib_memory PRIVATE
    -Wl,--wrap=malloc -Wl,--wrap=calloc -Wl,--wrap=realloc -Wl,--wrap=aligned_alloc)
target_sources(test_client_lib_backup_files PRIVATE local_hosts.c)
target_sources(test_client_lib_backup_driver PRIVATE local_hosts.c)
foreach(name rename link flock fstat ftruncate fsync read write pread pwrite fstatvfs geteuid sync_file_range
        replacement_inherit backup_export backup_import)
    target_link_options(test_client_lib_backup_files PRIVATE -Wl,--wrap=${name})
endforeach()
