areg_unit_tests(LIBRARIES test_fixture)
foreach(test sequence retired)
    target_sources(test_client_engine_${test} PRIVATE pending.c)
endforeach()
