# Other projects build against an installed prefix, and against the source tree.
areg_test(install.consumer quick NO_SANITIZER
          COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_install.sh ${PROJECT_BINARY_DIR} ${AREG_VERSION})
areg_test(install.guest suite BUSY NO_SANITIZER
          COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_guest.sh ${PROJECT_BINARY_DIR} ${AREG_VERSION})
areg_test(install.manuals suite NO_SANITIZER ENVIRONMENT AREG_BIN_DIR=${PROJECT_BINARY_DIR}/bin
          COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_manuals.py)
# It builds the release preset anew, whose programs other long tests use.
areg_test(install.release long ALONE NO_SANITIZER COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_release.sh)
