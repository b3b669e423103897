pkg_check_modules(AREG_SODIUM REQUIRED IMPORTED_TARGET libsodium)
areg_folder(SUBFOLDERS codes LIBRARIES PkgConfig::AREG_SODIUM)
