# The n-th allocation fails, for every n: nothing crashes, nothing leaks, and what was asked for succeeds or says so.
foreach(test memory_client memory_reconfigure memory_replica)
    add_executable(fault_${test} ${test}.c memory.c)
    target_link_libraries(fault_${test} PRIVATE test_fixture areg_server_tasks PkgConfig::CMOCKA
        -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=aligned_alloc,--wrap=free)
    areg_test(fault.${test} quick BUSY COMMAND fault_${test})
endforeach()
