areg_unit_test(client/log log LIBRARIES areg_log)
