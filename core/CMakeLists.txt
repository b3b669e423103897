pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
areg_folder(SUBFOLDERS codes LIBRARIES PkgConfig::SODIUM)
