# Not tests: what areg is measured against (scripts/bench.sh). Built by default, never installed.
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(ZMQ REQUIRED IMPORTED_TARGET libzmq)
set(process ${PROJECT_SOURCE_DIR}/lab/cluster/process.c)
add_executable(areg-bare bare.c bare_client.c bare_host.c bare_packet.c crowd.c ${process})
target_link_libraries(areg-bare PRIVATE areg_core_cli areg_core PkgConfig::LMDB PkgConfig::ZMQ Threads::Threads)
# The same clients with libareg, and slow links for both.
add_executable(areg-calls calls.c crowd.c ${process})
# So that LD_LIBRARY_PATH can name another libareg.so.
target_link_options(areg-calls PRIVATE -Wl,--enable-new-dtags)
target_link_libraries(areg-calls PRIVATE areg_core_cli areg_core libareg Threads::Threads)
add_executable(areg-links links.c ${PROJECT_SOURCE_DIR}/lab/cluster/relay.c)
target_link_libraries(areg-links PRIVATE areg_core_cli areg_core Threads::Threads)
set_target_properties(areg-bare areg-calls areg-links PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

# What puts and gets of the store cost, fresh and after churn (docs/internals/store.md).
add_executable(store_churn store_churn.c)
target_link_libraries(store_churn PRIVATE areg_server_store PkgConfig::LMDB)

# What areg-reconfig advise says, against simulations of every code (docs/operate/change.md).
add_executable(advise_truth advise_truth.c ${PROJECT_SOURCE_DIR}/tests/unit/reconfig/plan/advised.c)
target_link_libraries(advise_truth PRIVATE areg_sim m)

# What a data directory really holds (tests/cluster/faults/test_night_watch.py).
add_executable(store_list store_list.c)
target_link_libraries(store_list PRIVATE areg_server_store)

# Millions of registers in a data directory (tests/peers/compare.py).
add_executable(store_fill store_fill.c)
target_link_libraries(store_fill PRIVATE areg_server_store)
