areg_unit_tests(LIBRARIES test_fixture)
foreach(test ldr_ask ldr_damage)
    target_sources(test_server_dap_${test} PRIVATE ldr_asks.c)
endforeach()
