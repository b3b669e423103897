areg_unit_test(client/lib public LIBRARIES libareg areg_core)
areg_unit_test(client/lib value LIBRARIES areg_lib)

# Real sockets and replicas around the library's objects.
foreach(test handle submit hub memory coordination encryption)
    areg_unit_test(client/lib ${test} LIBRARIES areg_lib areg_router areg_server areg_store Threads::Threads)
    target_sources(test_client_lib_${test} PRIVATE local_hosts.c)
endforeach()
foreach(test handle submit coordination encryption)
    target_sources(test_client_lib_${test} PRIVATE setting.c)
endforeach()
target_link_options(test_client_lib_memory PRIVATE
    -Wl,--wrap=malloc -Wl,--wrap=calloc -Wl,--wrap=realloc -Wl,--wrap=aligned_alloc)
