areg_unit_tests(LIBRARIES areg_server_tasks)
foreach(test worker registration settler)
    target_sources(test_server_tasks_${test} PRIVATE working_host.c ../../client/engine/stand_in.c)
endforeach()
