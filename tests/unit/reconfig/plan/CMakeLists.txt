areg_unit_tests(LIBRARIES areg_reconfig_plan m)
# What areg-reconfig advise would say, against the simulator.
target_link_libraries(test_reconfig_plan_advice PRIVATE areg_sim)
target_sources(test_reconfig_plan_advice PRIVATE advised.c)
set_property(TEST unit.reconfig.plan.advice APPEND PROPERTY LABELS repeats)
