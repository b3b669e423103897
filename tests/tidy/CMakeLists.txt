# The project's style and architecture, checked by a script that has its own self-test.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME tidy.selftest COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py --selftest)
add_test(NAME tidy.tree
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py --shallow --build ${PROJECT_BINARY_DIR})
set_tests_properties(tidy.selftest tidy.tree PROPERTIES LABELS tidy TIMEOUT 1500 COST 40)
# Python: flake8 for all files, and mypy for all of python/ and scripts/, and for some tests.
file(GLOB scripts CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/scripts/*.py)
set(lint ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/python_lint.py)
add_test(NAME tidy.python COMMAND ${lint} flake8 --max-line-length 120 --extend-ignore E203 python scripts tests
         WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
add_test(NAME tidy.types COMMAND ${lint} mypy --strict --cache-dir ${PROJECT_BINARY_DIR}/mypy . ${scripts}
         ../tests/peers/compare.py ../tests/peers/summarize.py ../tests/tidy/client_types.py
         WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/python)
set_tests_properties(tidy.python tidy.types PROPERTIES LABELS tidy TIMEOUT 120 SKIP_RETURN_CODE 77)
# The generated pages agree with the tables and the help texts.
add_test(NAME tidy.reference
         COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/scripts/reference.py --check --bin $<TARGET_FILE_DIR:aregd>)
set_tests_properties(tidy.reference PROPERTIES LABELS tidy TIMEOUT 60)
