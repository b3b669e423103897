# A campaign of random seeds for a fixed time. scripts/test.sh --full runs one for an hour.
add_test(NAME sim.campaign COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/campaign.sh $<TARGET_FILE:areg-lab> 10)
set_tests_properties(sim.campaign PROPERTIES LABELS sim PROCESSORS 2 TIMEOUT 300)

# Seeds that have found a bug before.
add_test(NAME sim.regress COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/regress.sh $<TARGET_FILE:areg-lab>
                                  ${CMAKE_CURRENT_SOURCE_DIR}/regress.seeds)
set_tests_properties(sim.regress PROPERTIES LABELS sim PROCESSORS 2 TIMEOUT 300)
