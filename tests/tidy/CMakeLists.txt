# The project's style and architecture, checked by a script that has its own self-test.
set(tidy Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py)
set(options BUSY NO_SANITIZER)
areg_test(tidy.selftest suite ${options} COMMAND ${tidy} --selftest)
areg_test(tidy.tree suite ${options} TIMEOUT 1800 COMMAND ${tidy} --shallow --build ${PROJECT_BINARY_DIR})
set_tests_properties(tidy.selftest tidy.tree PROPERTIES COST 40)
# With clang-tidy's analyzer at its full depth.
areg_test(tidy.tree.long long NO_SANITIZER ALONE COMMAND ${tidy} --build ${PROJECT_BINARY_DIR})

# The scripts for coverage and mutants, which have a build of their own.
areg_test(tidy.mutants.long long NO_SANITIZER ALONE
          COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_mutants.py)

# Python: flake8 for all files, and mypy for all of python/ and scripts/, and for some tests.
file(GLOB scripts CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/scripts/*.py)
set(lint Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/python_lint.py)
areg_test(tidy.python suite ${options}
          COMMAND ${lint} flake8 --max-line-length 120 --extend-ignore E203 python scripts tests)
set_tests_properties(tidy.python PROPERTIES WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
areg_test(tidy.types suite ${options}
          COMMAND ${lint} mypy --strict --cache-dir ${PROJECT_BINARY_DIR}/mypy . ${scripts}
                  ../tests/peers/compare.py ../tests/peers/summarize.py ../tests/tidy/client_types.py)
set_tests_properties(tidy.types PROPERTIES WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/python)

# The generated pages agree with the tables and the help texts.
areg_test(tidy.reference quick ${options}
          COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/scripts/reference.py --check
                  --bin $<TARGET_FILE_DIR:aregd>)
