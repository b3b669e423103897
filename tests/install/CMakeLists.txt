# Other projects build against an installed prefix, and against the source tree.
add_test(NAME install.consumer
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_install.sh ${PROJECT_BINARY_DIR} ${AREG_VERSION})
add_test(NAME install.guest COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_guest.sh ${PROJECT_BINARY_DIR} ${AREG_VERSION})
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME install.manuals COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_manuals.py)
set_tests_properties(install.manuals PROPERTIES ENVIRONMENT AREG_BIN_DIR=${PROJECT_BINARY_DIR}/bin)
set_tests_properties(install.consumer install.guest install.manuals PROPERTIES LABELS install TIMEOUT 300)
