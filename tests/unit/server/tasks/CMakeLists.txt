areg_unit_tests(LIBRARIES areg_server_tasks test_fixture)
foreach(test worker registration settler tasks)
    target_sources(test_server_tasks_${test} PRIVATE working_host.c)
endforeach()
