# The planted bugs are found within a second. The search of all states is part of scripts/test.sh --full.
foreach(plant put-below-claim cas-open-parent)
    add_test(NAME model.${plant} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check.sh ${plant})
    set_tests_properties(model.${plant} PROPERTIES LABELS "model;repeats" TIMEOUT 120 SKIP_RETURN_CODE 77)
endforeach()
