# All of the library as objects that unit tests can link, internals included; libareg.so is the same with a closed door.
areg_folder(EXCEPT allocations.c bindings.c version.c
            LIBRARIES areg_client_engine areg_client_log areg_net_socket areg_core_cli)

# An exception that a callback throws, and the cancellation of a thread, leave the handle in order on their way out.
target_compile_options(areg_client_lib PRIVATE -fexceptions)

set(export_map ${CMAKE_CURRENT_SOURCE_DIR}/areg.map)
areg_public_library(SOURCES allocations.c bindings.c version.c
                    LIBRARIES "$<LINK_LIBRARY:WHOLE_ARCHIVE,areg_client_lib>")
target_link_options(libareg PRIVATE -Wl,--version-script=${export_map})
target_link_options(libareg PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=aligned_alloc)
set_property(TARGET libareg APPEND PROPERTY LINK_DEPENDS ${export_map})
