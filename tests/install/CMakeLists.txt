# Other projects build against an installed prefix, and against the source tree.
add_test(NAME install.consumer
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_install.sh ${PROJECT_BINARY_DIR} ${AREG_VERSION})
add_test(NAME install.guest COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_guest.sh ${PROJECT_BINARY_DIR} ${AREG_VERSION})
set_tests_properties(install.consumer install.guest PROPERTIES LABELS install TIMEOUT 300)
