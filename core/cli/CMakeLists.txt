pkg_check_modules(LIBCONFIG REQUIRED IMPORTED_TARGET libconfig)
areg_folder(LIBRARIES areg_core_os areg_core_text PkgConfig::LIBCONFIG)
