areg_folder(PLANTED LIBRARIES areg_client_map)

# An application's thread may be cancelled in a wait, and its callbacks may throw (client/lib/CMakeLists.txt).
target_compile_options(areg_client_port PRIVATE -fexceptions)
