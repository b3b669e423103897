# Tests with real processes, in python3 with its standard library alone.
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# areg_cluster_test(NAME [WAITS] [SECURE] [LABELS ...]): test_NAME.py as the test cluster.NAME. Load on a cluster keeps
# two cores busy, so nothing else is run beside it; tests that mostly wait for time-outs (WAITS) share them. SECURE adds
# the test cluster.NAME.secure, with AREG_TEST_SECURE=1; scripts/test.sh --secure runs the other files that way.
function(areg_cluster_test name)
    cmake_parse_arguments(arg "WAITS;SECURE" "" "LABELS" ${ARGN})
    set(bin_dir ${PROJECT_BINARY_DIR}/bin)
    set(work_dir ${PROJECT_BINARY_DIR}/cluster)
    set(labels cluster ${arg_LABELS})
    set(processors 2)
    if(arg_WAITS)
        set(processors 1)
    endif()
    set(tests cluster.${name})
    if(arg_SECURE)
        list(APPEND tests cluster.${name}.secure)
    endif()
    foreach(test ${tests})
        add_test(NAME ${test} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
    endforeach()
    set_tests_properties(${tests} PROPERTIES
        LABELS "${labels}"
        PROCESSORS ${processors}
        TIMEOUT 600
        ENVIRONMENT "AREG_BIN_DIR=${bin_dir};AREG_WORK_DIR=${work_dir};PYTHONDONTWRITEBYTECODE=1")
    if(arg_SECURE)
        set_property(TEST cluster.${name}.secure APPEND PROPERTY ENVIRONMENT AREG_TEST_SECURE=1)
    endif()
endfunction()

# What admins see is the same with sanitizers; and hosts die and change there in the tests of crashes, too.
areg_cluster_test(admin WAITS LABELS repeats)
areg_cluster_test(alerts WAITS LABELS repeats)
areg_cluster_test(allow_list WAITS)
areg_cluster_test(aregd WAITS)
# It loads the library into Python.
areg_cluster_test(backup WAITS LABELS install)
# Figures under sanitizers are the sanitizers'.
areg_cluster_test(bench LABELS repeats)
areg_cluster_test(cli WAITS)
areg_cluster_test(containers WAITS)
set_tests_properties(cluster.containers PROPERTIES SKIP_RETURN_CODE 77)
# Bytes and rounds are the same with sanitizers.
areg_cluster_test(costs WAITS LABELS repeats)
areg_cluster_test(crashes)
areg_cluster_test(damage WAITS)
areg_cluster_test(decided WAITS)
areg_cluster_test(log WAITS)
areg_cluster_test(experiments LABELS repeats)
areg_cluster_test(fence WAITS LABELS repeats)
areg_cluster_test(file_systems WAITS LABELS repeats)
areg_cluster_test(full WAITS LABELS install)
areg_cluster_test(grid LABELS repeats)
areg_cluster_test(growth LABELS repeats)
areg_cluster_test(handshakes WAITS)
areg_cluster_test(health WAITS LABELS repeats)
areg_cluster_test(history WAITS LABELS repeats)
areg_cluster_test(hosts_and_pools WAITS)
areg_cluster_test(init WAITS)
areg_cluster_test(judgement WAITS)
areg_cluster_test(map_copies WAITS)
areg_cluster_test(spread WAITS)
areg_cluster_test(lab WAITS)
areg_cluster_test(memory LABELS repeats)
areg_cluster_test(metrics WAITS)
areg_cluster_test(moved WAITS LABELS repeats)
areg_cluster_test(rebalancer WAITS LABELS repeats)
areg_cluster_test(scripts WAITS)
areg_cluster_test(scrub_commands WAITS)
areg_cluster_test(security_admin WAITS)
areg_cluster_test(sharing WAITS LABELS repeats)
areg_cluster_test(space WAITS LABELS repeats)
areg_cluster_test(top WAITS)
areg_cluster_test(floors WAITS LABELS install)
areg_cluster_test(transactional WAITS LABELS install)
areg_cluster_test(outcomes WAITS SECURE)
areg_cluster_test(plan WAITS LABELS repeats)
# Its preloaded layer, which cluster.upgrade uses too, replaces the same functions as a sanitizer.
# It loads the library into Python.
areg_cluster_test(pools WAITS LABELS install)
areg_cluster_test(power_cuts LABELS repeats)
add_library(power_layer MODULE power_layer.c)
areg_cluster_test(recover WAITS LABELS repeats)
areg_cluster_test(rescue WAITS LABELS repeats)
areg_cluster_test(roles)
# Neither has a cluster: they are about run directories that were made up.
areg_cluster_test(report WAITS)
areg_cluster_test(report_browser WAITS LABELS repeats)
set_tests_properties(cluster.report_browser PROPERTIES SKIP_RETURN_CODE 77)
# The chain is what the sanitizers see of changes under load.
areg_cluster_test(reconfiguration LABELS repeats)
areg_cluster_test(reconfiguration_chain SECURE)
areg_cluster_test(reconfiguration_crashes WAITS LABELS repeats)
areg_cluster_test(reconfiguration_size LABELS repeats)
areg_cluster_test(security)
# With sanitizers the programs would be too slow for what is promised of time, and too large.
areg_cluster_test(torture LABELS repeats)
# Where the compiler has forgotten the release, most of its time is for building that.
areg_cluster_test(upgrade WAITS LABELS repeats)
set_property(TEST cluster.upgrade APPEND PROPERTY ENVIRONMENT CMAKE_BUILD_PARALLEL_LEVEL=1) # it has one core
areg_cluster_test(upgrade_first LABELS repeats)
set_tests_properties(cluster.upgrade cluster.upgrade_first PROPERTIES SKIP_RETURN_CODE 77)
# An areg-lab that binds each function at its first call, so that it starts with an old library that lacks some.
add_executable(lazy_lab ${PROJECT_SOURCE_DIR}/lab/main.c)
target_link_libraries(lazy_lab PRIVATE areg_lab)
target_link_options(lazy_lab PRIVATE LINKER:-z,lazy,--enable-new-dtags)
# The longest ones begin first, when nothing else has to wait for them.
set_tests_properties(cluster.torture cluster.upgrade PROPERTIES COST 60)
# It is the release build's, whatever build the test is of.
areg_cluster_test(demo LABELS install)
# Others' programs, which are built without a sanitizer, or with one that the library knows nothing of.
areg_cluster_test(coordination LABELS install)
areg_cluster_test(expiry LABELS install)
areg_cluster_test(timers LABELS install)
add_library(date_layer MODULE date_layer.c)
areg_cluster_test(programs LABELS install)
areg_cluster_test(many_leases WAITS LABELS install)
areg_cluster_test(python WAITS LABELS install)
areg_cluster_test(python_exceptions WAITS LABELS install)
areg_cluster_test(long_queues LABELS install)
areg_cluster_test(scan WAITS LABELS install)
areg_cluster_test(transactions LABELS install)
areg_cluster_test(values WAITS LABELS install)
areg_cluster_test(watch WAITS LABELS install)
areg_cluster_test(watch_costs WAITS LABELS install)
areg_cluster_test(languages WAITS LABELS install)
areg_cluster_test(wheel WAITS LABELS install)
# Its example is a plain program, which cannot load a library with a sanitizer in it.
areg_cluster_test(readme WAITS LABELS install)
set_tests_properties(cluster.readme cluster.report cluster.admin PROPERTIES COST 50)
