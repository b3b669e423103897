pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)

areg_folder(store
    SOURCES blocks.c disk_batch.c fragment_file.c map.c record.c register.c store.c store_lmdb.c
            store_lmdb_directory.c store_lmdb_env.c store_lmdb_guard.c store_lmdb_index.c store_lmdb_pages.c
            store_memory.c
    LIBRARIES areg_core areg_codec)
target_link_libraries(areg_store PRIVATE PkgConfig::LMDB Threads::Threads)
