# Tests with real processes, in python3 with its standard library alone. Each folder has a subject, and the modules
# beside this file serve all of them.

# cluster_script(TEST FILE TIER [BUILD preset] [CASE name] [OPTION of areg_test()...]): test_FILE.py, in any folder.
function(cluster_script test file tier)
    cmake_parse_arguments(PARSE_ARGV 3 arg "" "BUILD;CASE" "ENVIRONMENT")
    file(GLOB script */test_${file}.py)
    set(bin_dir ${PROJECT_BINARY_DIR}/bin)
    if(arg_BUILD)
        set(bin_dir ${PROJECT_SOURCE_DIR}/build/${arg_BUILD}/bin)
        set(build BUILD ${arg_BUILD})
    endif()
    areg_test(${test} ${tier} ${arg_UNPARSED_ARGUMENTS} ${build}
              ENVIRONMENT ${arg_ENVIRONMENT} AREG_BIN_DIR=${bin_dir} AREG_WORK_DIR=${PROJECT_BINARY_DIR}/cluster
                          PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR} PYTHONDONTWRITEBYTECODE=1
              COMMAND ${Python3_EXECUTABLE} ${script} ${arg_CASE}) # A cross build would emulate a target.
    set_property(DIRECTORY APPEND PROPERTY listed_scripts ${script})
endfunction()

# cluster_test(FILE TIER [SECURE suite|never] [OPTION of areg_test()...]): the test cluster.FILE, and the same with keys
# and sealed connections as cluster.FILE.secure, which is long by default. "never" is for a file that has no cluster,
# decides about keys itself, or tests only tools. The others get the label secure, for scripts/test.sh --secure.
#
# A test has NO_SANITIZER if it loads the library into another program, preloads a layer, or measures time or memory; or
# if the sanitizers see its code in other tests.
function(cluster_test file tier)
    cmake_parse_arguments(PARSE_ARGV 2 arg "" "SECURE" "")
    set(options ${arg_UNPARSED_ARGUMENTS})
    cluster_script(cluster.${file} ${file} ${tier} ${options})
    if(arg_SECURE STREQUAL "never")
        return()
    elseif(NOT arg_SECURE)
        set(arg_SECURE long)
        list(APPEND options NO_SANITIZER)
    endif()
    set_property(TEST cluster.${file} APPEND PROPERTY LABELS secure)
    list(REMOVE_ITEM options LONG_WITH_SANITIZER THREADS)
    cluster_script(cluster.${file}.secure ${file} ${arg_SECURE} ${options} ENVIRONMENT AREG_TEST_SECURE=1)
endfunction()

# cluster_more(FILE long|soak [OPTION of cluster_script()...]): the test cluster.FILE.long or cluster.FILE.soak.
function(cluster_more file tier)
    cluster_script(cluster.${file}.${tier} ${file} ${tier} NO_SANITIZER ${ARGN})
endfunction()

# admin/
cluster_test(admin suite NO_SANITIZER)
cluster_test(autopilot suite NO_SANITIZER)
cluster_more(autopilot long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(history smoke NO_SANITIZER)
cluster_test(hosts_and_pools smoke LONG_WITH_SANITIZER)
cluster_more(hosts_and_pools long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(init smoke)
cluster_test(init_host suite NO_SANITIZER SECURE never)
cluster_more(init_host long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(input suite LONG_WITH_SANITIZER)
cluster_test(machines suite NO_SANITIZER SECURE never)
cluster_test(plan long NO_SANITIZER)

# backup/
cluster_test(backup suite NO_SANITIZER)
cluster_test(backup_files smoke NO_SANITIZER)
cluster_test(backup_holes suite NO_SANITIZER)
cluster_test(backup_pairs suite NO_SANITIZER)
cluster_more(backup_size long ALONE BUILD release)
cluster_test(consistent smoke NO_SANITIZER)
cluster_more(consistent long ENVIRONMENT AREG_TEST_SLOW=1 CASE Bank)
cluster_test(folder smoke NO_SANITIZER)
cluster_more(folder long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(import_results suite NO_SANITIZER)
cluster_test(nightly suite NO_SANITIZER)
cluster_test(objects_backup suite NO_SANITIZER)
cluster_test(open_restore smoke NO_SANITIZER)
cluster_more(open_restore long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(parts suite NO_SANITIZER)
cluster_test(restore suite NO_SANITIZER SECURE never)

# changes/
cluster_test(auto_rebuild smoke NO_SANITIZER)
cluster_test(failed_disks suite NO_SANITIZER)
cluster_test(floors suite NO_SANITIZER)
cluster_test(growth smoke BUSY NO_SANITIZER)
cluster_more(growth long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_more(many_shards long ALONE BUILD release)
cluster_test(map_copies suite)
cluster_test(moved suite NO_SANITIZER)
cluster_test(rebalancer suite NO_SANITIZER)
cluster_more(rebalancer long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(reconfiguration suite BUSY NO_SANITIZER)
cluster_test(reconfiguration_chain smoke BUSY LONG_WITH_SANITIZER SECURE suite)
cluster_test(reconfiguration_crashes suite NO_SANITIZER)
cluster_test(reconfiguration_size suite ALONE NO_SANITIZER)
cluster_test(sharing suite NO_SANITIZER)

# clients/
cluster_test(cache smoke NO_SANITIZER)
cluster_test(cli smoke)
cluster_test(costs suite NO_SANITIZER)
cluster_test(deadlines smoke NO_SANITIZER)
cluster_test(decided suite LONG_WITH_SANITIZER)
cluster_test(grid smoke BUSY NO_SANITIZER SECURE never)
cluster_test(listings suite NO_SANITIZER)
cluster_test(pools smoke NO_SANITIZER)
cluster_test(programs suite BUSY NO_SANITIZER)
cluster_more(programs long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(python smoke NO_SANITIZER)
cluster_test(python_exceptions suite NO_SANITIZER)
cluster_more(python_exceptions long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(roles smoke BUSY SECURE never)
cluster_test(scan smoke NO_SANITIZER)
cluster_test(scripts suite LONG_WITH_SANITIZER)

# coordination/
cluster_test(coordination smoke BUSY NO_SANITIZER)
cluster_more(coordination long ALONE BUILD release ENVIRONMENT AREG_TEST_ROUNDS=100)
cluster_test(expiry smoke NO_SANITIZER)
cluster_more(expiry long ALONE ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(lease_signals suite)
cluster_test(log smoke)
cluster_test(long_queues suite BUSY NO_SANITIZER)
cluster_more(long_queues long ALONE ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(many_leases suite NO_SANITIZER)
cluster_more(many_leases long ALONE BUILD release ENVIRONMENT AREG_TEST_SECONDS=60)
cluster_test(timers suite NO_SANITIZER)
cluster_more(timers long ALONE ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(watch smoke NO_SANITIZER)
cluster_more(watch long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(watch_costs suite NO_SANITIZER)
cluster_more(watch_costs long ENVIRONMENT AREG_TEST_SLOW=1)

# faults/
cluster_test(crashes smoke BUSY)
cluster_test(ec suite BUSY NO_SANITIZER)
cluster_more(everything long ALONE BUILD release)
cluster_more(everything soak ALONE BUILD release)
cluster_test(handoffs smoke NO_SANITIZER)
cluster_more(handoffs long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_more(night_watch long ALONE BUILD release)
cluster_test(outcomes suite LONG_WITH_SANITIZER)
cluster_test(power_cuts smoke BUSY NO_SANITIZER SECURE never)
cluster_more(power_cuts long ALONE ENVIRONMENT AREG_TEST_ROUNDS=1000)
cluster_test(torture suite BUSY NO_SANITIZER)
cluster_more(torture soak ALONE BUILD release)

# hosts/
cluster_test(aregd smoke)
cluster_test(file_systems suite NO_SANITIZER)
cluster_more(file_systems long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(full suite NO_SANITIZER)
cluster_test(full_hosts smoke NO_SANITIZER)
cluster_test(memory suite BUSY NO_SANITIZER)
cluster_test(space suite NO_SANITIZER)
cluster_more(space long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(variables smoke LONG_WITH_SANITIZER SECURE never)

# lab/
cluster_test(bench long ALONE NO_SANITIZER SECURE never)
cluster_test(clocks suite LONG_WITH_SANITIZER)
cluster_test(experiments long ALONE NO_SANITIZER SECURE never)
cluster_test(lab suite LONG_WITH_SANITIZER)
cluster_test(learning suite NO_SANITIZER SECURE never)
cluster_more(learning long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(loads smoke LONG_WITH_SANITIZER SECURE never)
cluster_test(objects_lab suite NO_SANITIZER)
cluster_test(report suite BUSY LONG_WITH_SANITIZER SECURE never)
cluster_test(report_browser suite NO_SANITIZER SECURE never)
cluster_test(spread suite LONG_WITH_SANITIZER)
cluster_test(testbed suite LONG_WITH_SANITIZER SECURE never)
cluster_more(testbed long ENVIRONMENT AREG_TEST_SLOW=1)

# manual/
cluster_test(demo smoke BUSY NO_SANITIZER SECURE never)
cluster_test(languages suite NO_SANITIZER)
cluster_more(languages long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(readme suite NO_SANITIZER)
cluster_more(readme long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)

# monitoring/
cluster_test(alerts suite NO_SANITIZER)
cluster_test(health suite NO_SANITIZER)
cluster_test(judgement smoke LONG_WITH_SANITIZER)
cluster_test(metrics suite)
cluster_more(metrics long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_more(prometheus soak ALONE BUILD release)
cluster_test(slow_hosts suite NO_SANITIZER)
cluster_test(top suite LONG_WITH_SANITIZER)
cluster_test(usage smoke NO_SANITIZER)

# objects/
cluster_test(objects smoke NO_SANITIZER)
cluster_test(objects_hosts suite NO_SANITIZER)
cluster_more(objects_hosts long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(objects_shell suite ALONE NO_SANITIZER)
cluster_more(objects_shell long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_more(objects_speed long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(python_objects suite NO_SANITIZER)

# recovery/
cluster_test(absence suite NO_SANITIZER)
cluster_more(absence long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(advice suite NO_SANITIZER)
cluster_more(advice long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(damage smoke LONG_WITH_SANITIZER)
cluster_test(fence smoke NO_SANITIZER)
cluster_more(fence long ALONE BUILD release ENVIRONMENT AREG_TEST_SECONDS=10
             CASE WentBack.test_a_copy_of_a_loaded_host_is_fenced)
cluster_test(lost_files smoke NO_SANITIZER)
cluster_test(old_copies suite)
cluster_more(old_copies long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(recover suite NO_SANITIZER)
cluster_more(recover long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(rescue smoke NO_SANITIZER)
cluster_more(rescue long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(scrub_commands smoke)

# releases/
if(CMAKE_CROSSCOMPILING)
    cluster_script(cluster.arm64 arm64 suite BUSY BUILD dev)
else()
    areg_test(arm64 long ALONE NO_SANITIZER COMMAND ${PROJECT_SOURCE_DIR}/scripts/arm64.sh)
    set_property(DIRECTORY APPEND PROPERTY listed_scripts ${CMAKE_CURRENT_SOURCE_DIR}/releases/test_arm64.py)
endif()
cluster_test(containers suite LONG_WITH_SANITIZER)
cluster_more(image long ALONE)
cluster_more(packages long ALONE)
cluster_test(recorded_json suite NO_SANITIZER SECURE never)
cluster_test(upgrade suite NO_SANITIZER SECURE never)
cluster_more(upgrade long ENVIRONMENT AREG_TEST_SLOW=1)
foreach(release 001 010 020)
    cluster_script(cluster.upgrade_from_${release}.long upgrade_older long ALONE NO_SANITIZER CASE From${release}
                   ENVIRONMENT AREG_TEST_SLOW=1)
endforeach()
cluster_test(wheel suite NO_SANITIZER)
cluster_more(wheel long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_more(workflow long)

# s3/
cluster_test(s3_access suite)
cluster_test(s3_browser suite)
cluster_test(s3_buckets smoke)
cluster_test(s3_clients suite NO_SANITIZER)
cluster_more(s3_clients long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(s3_connections suite NO_SANITIZER)
cluster_more(s3_connections long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(s3_faults suite NO_SANITIZER)
cluster_test(s3_lab suite NO_SANITIZER)
cluster_test(s3_lifecycle suite NO_SANITIZER THREADS LONG_WITH_SANITIZER)
cluster_more(s3_lifecycle long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_more(s3_minio long ALONE BUILD release)
cluster_test(s3_objects suite LONG_WITH_SANITIZER)
cluster_test(s3_planted suite NO_SANITIZER)
cluster_test(s3_races suite NO_SANITIZER THREADS LONG_WITH_SANITIZER)
cluster_more(s3_races long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(s3_rights smoke)
cluster_test(s3_self_copies smoke LONG_WITH_SANITIZER)
cluster_more(s3_self_copies long ENVIRONMENT AREG_TEST_SLOW=1)

# security/
cluster_test(allow_list suite SECURE never)
cluster_test(handshakes suite SECURE never)
cluster_more(handshakes soak ALONE BUILD asan)
cluster_test(security suite BUSY LONG_WITH_SANITIZER SECURE never)
cluster_more(security long ALONE ENVIRONMENT AREG_TEST_SLOW=1 CASE Crowd)
cluster_test(security_admin smoke LONG_WITH_SANITIZER SECURE never)
cluster_test(values smoke NO_SANITIZER)

# transactions/
cluster_test(bank suite BUSY NO_SANITIZER)
cluster_more(bank long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(one_flush suite NO_SANITIZER)
cluster_test(orders suite NO_SANITIZER)
cluster_more(orders long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(turns suite NO_SANITIZER)
cluster_test(python_transactions smoke NO_SANITIZER)
cluster_more(python_transactions long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(transaction_faults suite NO_SANITIZER)
cluster_more(transaction_faults long ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(transactional suite NO_SANITIZER)
cluster_more(transactional long ALONE BUILD release ENVIRONMENT AREG_TEST_SLOW=1)
cluster_test(transactions smoke BUSY NO_SANITIZER)

# A file without a line above has the usual options.
file(GLOB unlisted CONFIGURE_DEPENDS */test_*.py)
get_property(listed DIRECTORY PROPERTY listed_scripts)
list(REMOVE_ITEM unlisted ${listed})
foreach(script ${unlisted})
    string(REGEX REPLACE ".*/test_(.*)[.]py$" "\\1" file ${script})
    cluster_test(${file} suite NO_SANITIZER)
endforeach()

# The longest ones begin first, when nothing else has to wait for them.
set_tests_properties(cluster.auto_rebuild cluster.expiry cluster.rescue cluster.upgrade cluster.watch
                     PROPERTIES COST 60)
set_tests_properties(cluster.readme cluster.report cluster.admin cluster.advice cluster.backup cluster.s3_clients
                     cluster.s3_connections cluster.s3_faults PROPERTIES COST 50)
# Unless the compiler's cache has the release, most of the time is for building that, beside other tests.
set_property(TEST cluster.upgrade cluster.upgrade.long APPEND PROPERTY ENVIRONMENT CMAKE_BUILD_PARALLEL_LEVEL=1)

# What the tests run or preload, apart from the product.
foreach(layer date_layer disk_layer flush_layer power_layer)
    add_library(${layer} MODULE ${layer}.c)
endforeach()
add_executable(dying_client dying_client.c)
target_link_libraries(dying_client PRIVATE areg_client_lib areg_client_txn)
# An areg-lab that binds each function at its first call, so that it starts with an old library that lacks some.
add_executable(lazy_lab ${PROJECT_SOURCE_DIR}/lab/main.c)
target_link_libraries(lazy_lab PRIVATE areg_lab)
target_link_options(lazy_lab PRIVATE LINKER:-z,lazy,--enable-new-dtags)
