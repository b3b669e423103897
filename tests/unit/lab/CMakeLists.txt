areg_unit_tests(LIBRARIES areg_lab)
areg_threads_test(unit.lab.cluster.relay)
