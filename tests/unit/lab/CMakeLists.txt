areg_unit_tests(LIBRARIES areg_lab)
areg_threads_test(unit.lab.cluster.relay)
# What of the laboratory is in Python has types, too.
add_test(NAME tidy.types_lab COMMAND mypy --strict --cache-dir ${PROJECT_BINARY_DIR}/mypy_lab areg_lab
         WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/python)
set_tests_properties(tidy.types_lab PROPERTIES LABELS tidy TIMEOUT 120)
