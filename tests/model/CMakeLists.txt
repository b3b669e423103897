set(check ${CMAKE_CURRENT_SOURCE_DIR}/check.sh)
# The planted bugs are found within a second.
foreach(plant put-below-claim cas-open-parent ceiling-after-reply start-forgets-ceiling stop-forgets-bound
              evicts-promise claim-passes-a-commit open-twice forgets-promise)
    areg_test(model.${plant} quick BACKGROUND NO_SANITIZER COMMAND ${check} ${plant})
endforeach()
areg_test(model.all-states long NO_SANITIZER COMMAND ${check})
