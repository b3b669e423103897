# Debian calls the C library `msgpack`, later releases of it call themselves `msgpack-c`.
pkg_search_module(MSGPACK REQUIRED IMPORTED_TARGET msgpack-c msgpack)
pkg_check_modules(XXHASH REQUIRED libxxhash>=0.8.0) # XXH3 is stable since then; its header only: see seal.c

areg_folder(LIBRARIES areg_core PkgConfig::MSGPACK)
target_include_directories(areg_net_wire SYSTEM PRIVATE ${XXHASH_INCLUDE_DIRS})
