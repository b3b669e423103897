# Only inline functions of msgpack-c are used. Its pkg-config file is no help: that of Debian 13 has a relative path.
find_path(AREG_MSGPACK_INCLUDE_DIR msgpack/pack.h REQUIRED)

areg_folder(LIBRARIES areg_core)
target_include_directories(areg_net_wire SYSTEM PUBLIC ${AREG_MSGPACK_INCLUDE_DIR} PRIVATE ${AREG_XXHASH_INCLUDE_DIRS})
