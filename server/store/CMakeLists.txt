pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)

areg_folder(PLANTED LIBRARIES areg_codec)
target_link_libraries(areg_server_store PRIVATE PkgConfig::LMDB Threads::Threads)
if(TARGET areg_server_store_planted)
    target_link_libraries(areg_server_store_planted PRIVATE PkgConfig::LMDB Threads::Threads)
endif()
