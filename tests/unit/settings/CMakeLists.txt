areg_unit_test(settings where LIBRARIES areg_settings)
