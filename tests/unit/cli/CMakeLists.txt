foreach(test allow_file command_line conf standard_fds table)
    areg_unit_test(cli ${test} LIBRARIES areg_cli)
endforeach()
areg_unit_test(cli program LIBRARIES areg_cli libareg)
