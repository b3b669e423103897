pkg_check_modules(AREG_SODIUM REQUIRED IMPORTED_TARGET libsodium)
areg_folder(SUBFOLDERS base cluster cluster/codes register LIBRARIES PkgConfig::AREG_SODIUM)
