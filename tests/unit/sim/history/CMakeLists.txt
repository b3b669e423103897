areg_unit_tests(LIBRARIES areg_sim_history)
foreach(test atomicity bases serial_order timeline value_order version_order)
    target_sources(test_sim_history_${test} PRIVATE search.c)
endforeach()
