foreach(test worker registration settler)
    areg_unit_test(worker ${test} LIBRARIES areg_worker)
    target_sources(test_worker_${test} PRIVATE working_host.c ${PROJECT_SOURCE_DIR}/tests/unit/client/stand_in.c)
endforeach()
