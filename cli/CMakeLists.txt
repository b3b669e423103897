pkg_check_modules(LIBCONFIG REQUIRED IMPORTED_TARGET libconfig)
# program.c calls libareg: programs that use it must link that, too.
areg_folder(cli
    SOURCES allow_file.c cluster_choice.c command_line.c conf.c exit_code.c program.c standard_fds.c table.c
    LIBRARIES areg_settings areg_text areg_core PkgConfig::LIBCONFIG)
