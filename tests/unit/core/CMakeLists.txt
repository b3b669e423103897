areg_unit_tests(LIBRARIES areg_core Threads::Threads)
areg_threads_test(unit.core.base.buffer)

# The fixture of the tests of clients and hosts.
add_subdirectory(../fixture ../fixture)
