# What measures is no test.
add_subdirectory(bench)

# The S3 gateway with its planted bugs, for tests/cluster.
file(GLOB_RECURSE s3_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/client/s3/*.c)
add_executable(areg-s3-planted programs/s3_plant.c ${s3_sources})
target_compile_definitions(areg-s3-planted PRIVATE AREG_S3_PLANTED)
target_link_libraries(areg-s3-planted PRIVATE areg_client_s3)

if(NOT BUILD_TESTING)
    set_target_properties(areg-s3-planted PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
endif()

# All that runs under the thread sanitizer.
add_custom_target(threads_tests)

pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)

# areg_unit_tests([THREADS] [LIBRARIES ...]): each test_NAME.c of the current folder, tests/unit/A/B, as the target
# test_A_B_NAME and the test unit.A.B.NAME. With THREADS, the thread sanitizer's build runs them, too.
function(areg_unit_tests)
    cmake_parse_arguments(ARG "THREADS" "" "LIBRARIES" ${ARGN})
    file(GLOB_RECURSE files CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR}/tests/unit test_*.c)
    file(RELATIVE_PATH here ${PROJECT_SOURCE_DIR}/tests/unit ${CMAKE_CURRENT_SOURCE_DIR})
    foreach(file ${files})
        cmake_path(GET file PARENT_PATH folder)
        if(NOT folder STREQUAL here AND folder IN_LIST AREG_FOLDERS)
            continue()
        endif()
        string(REGEX REPLACE "test_([^/]*)[.]c$" "\\1" path ${file})
        string(REPLACE "/" "_" target test_${path})
        string(REPLACE "/" "." test unit.${path})
        add_executable(${target} ${PROJECT_SOURCE_DIR}/tests/unit/${file})
        target_link_libraries(${target} PRIVATE ${ARG_LIBRARIES} PkgConfig::CMOCKA)
        add_test(NAME ${test} COMMAND ${target})
        set_tests_properties(${test} PROPERTIES LABELS unit TIMEOUT 300)
        if(ARG_THREADS)
            areg_threads_test(${test})
        endif()
    endforeach()
endfunction()

# areg_threads_test(TEST): run this unit test under the thread sanitizer, too.
function(areg_threads_test test)
    set_property(TEST ${test} APPEND PROPERTY LABELS threads)
    string(REGEX REPLACE "^unit" "test" target ${test})
    string(REPLACE "." "_" target ${target})
    add_dependencies(threads_tests ${target})
endfunction()

foreach(folder ${AREG_FOLDERS})
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${folder}/CMakeLists.txt)
        add_subdirectory(unit/${folder})
    endif()
endforeach()
foreach(kind sim fault fuzz model cluster tidy install)
    add_subdirectory(${kind})
endforeach()
