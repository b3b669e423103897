set(check ${CMAKE_CURRENT_SOURCE_DIR}/check.sh)
# The planted bugs are found within a second.
foreach(plant put-below-claim cas-open-parent ceiling-after-reply start-forgets-ceiling stop-forgets-bound
              evicts-promise claim-passes-a-commit open-twice forgets-promise no-handoffs handoff-not-stored
              handoffs-on-f handoff-dropped-early handoff-not-seen confirmed-not-seen trimmed-has-no-handoffs
              handoff-after-promise hand-back-incomplete trimmed-passes-promise larger-tag-confirms
              direct-over-newer direct-below-bound direct-granted-early direct-hands-off
              direct-on-any-base direct-delete)
    areg_test(model.${plant} suite BUSY NO_SANITIZER COMMAND ${check} ${plant})
endforeach()
areg_test(model.handoff-quick suite BUSY NO_SANITIZER COMMAND ${check} handoff-quick)
areg_test(model.all-states long NO_SANITIZER COMMAND ${check})
