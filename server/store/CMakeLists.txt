pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)

areg_folder(LIBRARIES areg_codec)
target_link_libraries(areg_server_store PRIVATE PkgConfig::LMDB Threads::Threads)
