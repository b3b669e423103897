# What measures is no test.
add_subdirectory(bench)

# The S3 gateway with its planted bugs, for tests/cluster.
file(GLOB_RECURSE s3_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/gateway/*.c)
list(FILTER s3_sources EXCLUDE REGEX "gateway_main[.]c$|/gateway/api/")
add_executable(areg-s3-planted programs/s3_plant.c ${s3_sources})
target_compile_definitions(areg-s3-planted PRIVATE AREG_S3_PLANTED)
target_link_libraries(areg-s3-planted PRIVATE areg_gateway)

if(NOT BUILD_TESTING)
    set_target_properties(areg-s3-planted PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
endif()

# The unit tests that run under the thread sanitizer.
add_custom_target(threads_tests)

pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
find_package(Python3 REQUIRED COMPONENTS Interpreter)
include(tiers.cmake)

# Unit tests are quick, except these. Further lists give them their options (see tiers.cmake); a folder stands for all
# its tests.
set(unit_tests_of_the_suite
    reconfig.plan.advice sim.backups sim.costs sim.disasters sim.expiry sim.instants sim.latency sim.latency_reconfig
    sim.nemesis sim.plant sim.plant_machines sim.plant_reconfig sim.reconfigurer sim.run sim.transactions sim.turns)
list(TRANSFORM unit_tests_of_the_suite PREPEND unit.)
set(unit_tests_BUSY
    codec net.link net.wire client.dap client.engine client.log client.map client.txn server.dap server.tasks
    server.store.store_faults server.store.store_power reconfig sim lab.experiment lab.scale)
# Sanitizers make these much slower and add nothing, because the other tests cover the same code.
set(unit_tests_NO_SANITIZER
    reconfig.plan.advice sim.costs sim.latency sim.latency_reconfig sim.nemesis sim.plant sim.plant_reconfig
    sim.plant_machines sim.reconfigurer sim.restores)
# In the suite, the sanitizers see the code of these in sim.campaign, in the scenarios, or in other tests of the store.
set(unit_tests_LONG_WITH_SANITIZER
    client.dap.treas_rule lab.experiment.trial_sim lab.scale.scale reconfig.placement.placement server.dap.properties
    sim.decisions sim.disasters sim.expiry sim.history.value_order sim.history.version_order sim.objects sim.roles
    sim.backups sim.ceilings sim.instants sim.machines sim.maps sim.rebuild sim.run sim.sessions sim.study
    server.store.store_log sim.tolerance sim.transactions sim.turns)

function(unit_test_options test result)
    set(options)
    foreach(option BUSY NO_SANITIZER LONG_WITH_SANITIZER)
        foreach(name ${unit_tests_${option}})
            string(FIND ${test}. unit.${name}. position)
            if(position EQUAL 0)
                list(APPEND options ${option})
            endif()
        endforeach()
    endforeach()
    set(${result} ${options} PARENT_SCOPE)
endfunction()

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
        if(AREG_SANITIZE) # GNU ld's --wrap also reaches a sanitizer's library, which cannot call hidden symbols.
            set_target_properties(${target} PROPERTIES C_VISIBILITY_PRESET default)
        endif()
        unit_test_options(${test} options)
        set(tier quick)
        if(test IN_LIST unit_tests_of_the_suite)
            set(tier suite)
        endif()
        areg_test(${test} ${tier} ${options} COMMAND ${target})
        if(AREG_SANITIZE AND "NO_SANITIZER" IN_LIST options)
            set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
        endif()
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

# Unit tests with more seeds, rounds or hosts.
areg_test(unit.server.store.store_damage.long long NO_SANITIZER ENVIRONMENT AREG_TEST_ROUNDS=50000
          COMMAND test_server_store_store_damage)
foreach(name growth nemesis plant plant_machines)
    areg_test(unit.sim.${name}.long long NO_SANITIZER ENVIRONMENT AREG_TEST_SLOW=1 COMMAND test_sim_${name})
endforeach()

foreach(kind sim fault fuzz model cluster tidy install)
    add_subdirectory(${kind})
endforeach()
