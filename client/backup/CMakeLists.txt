areg_folder(PLANTED LIBRARIES areg_client_call areg_client_port areg_core_text)

# The application's callbacks may throw or end the thread (client/lib/CMakeLists.txt).
target_compile_options(areg_client_backup PRIVATE -fexceptions)
