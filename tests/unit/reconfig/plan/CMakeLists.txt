areg_unit_tests(LIBRARIES areg_reconfig_plan m)
# What areg-reconfig advise would say, against the simulator.
target_link_libraries(test_reconfig_plan_advice PRIVATE areg_sim)
target_sources(test_reconfig_plan_advice PRIVATE advised.c)
# Its own build of the decision has the planted bugs.
target_sources(test_reconfig_plan_autopilot PRIVATE ${PROJECT_SOURCE_DIR}/reconfig/plan/autopilot.c)
target_compile_definitions(test_reconfig_plan_autopilot PRIVATE AREG_PLANTED)
target_link_options(test_reconfig_plan_autopilot PRIVATE LINKER:--wrap=forecast_make)
