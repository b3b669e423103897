areg_unit_tests(LIBRARIES areg_sim_scenario)
target_compile_definitions(test_sim_scenario_scenario
    PRIVATE SCENARIO_FOLDER="${PROJECT_SOURCE_DIR}/tests/sim/scenarios")
