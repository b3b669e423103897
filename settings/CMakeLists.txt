pkg_check_modules(LIBCONFIG REQUIRED IMPORTED_TARGET libconfig)
areg_folder(settings SOURCES syntax.c where.c LIBRARIES areg_text areg_core PkgConfig::LIBCONFIG)
