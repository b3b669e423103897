# Programs that benchmarks and long tests need from inside the product. Built by default, never installed.
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)

# Slow links in front of hosts (tests/peers/areg-slow.sh).
add_executable(areg-links links.c ${PROJECT_SOURCE_DIR}/lab/cluster/relay.c)
target_link_libraries(areg-links PRIVATE areg_core_cli areg_core Threads::Threads)
set_target_properties(areg-links PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

# What puts and gets of the store cost, fresh and after churn (docs/internals/store.md).
add_executable(store_churn store_churn.c)
target_link_libraries(store_churn PRIVATE areg_core_cli areg_server_store PkgConfig::LMDB)

# What areg-reconfig advise says, against simulations of every code (docs/operate/change.md).
add_executable(advise_truth advise_truth.c ${PROJECT_SOURCE_DIR}/tests/unit/reconfig/plan/advised.c)
target_link_libraries(advise_truth PRIVATE areg_sim m)

# What a data directory really holds (tests/cluster/faults/test_night_watch.py).
add_executable(store_list store_list.c)
target_link_libraries(store_list PRIVATE areg_server_store)

# Millions of registers in a data directory (tests/peers/cases/many_keys.py).
add_executable(store_fill store_fill.c)
target_link_libraries(store_fill PRIVATE areg_server_store)
