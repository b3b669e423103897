areg_unit_tests(LIBRARIES areg_lab)
areg_threads_test(unit.lab.cluster.relay)
# Without areg_lab, the thread sanitizer's build needs no simulator.
target_sources(test_lab_cluster_relay PRIVATE ${PROJECT_SOURCE_DIR}/lab/cluster/relay.c)
set_property(TARGET test_lab_cluster_relay PROPERTY LINK_LIBRARIES areg_core_cli PkgConfig::CMOCKA)
target_link_options(test_lab_cluster_relay PRIVATE -Wl,--wrap=recv)
