# All of the library as objects that unit tests can link, internals included; libareg.so is the same with a closed door.
areg_folder(lib
    SOURCES blocking.c call.c drive.c encryption.c handle.c hub.c lines.c list.c lock.c logs.c ping.c public.c
            queue.c stored.c submit.c update.c value.c
    LIBRARIES areg_client areg_log areg_link areg_net areg_secure areg_settings areg_wire areg_text areg_core)

# An exception that a callback throws, and the cancellation of a thread, leave the handle in order on their way out.
target_compile_options(areg_lib PRIVATE -fexceptions)

set(export_map ${CMAKE_CURRENT_SOURCE_DIR}/areg.map)
areg_public_library(SOURCES allocations.c bindings.c version.c LIBRARIES "$<LINK_LIBRARY:WHOLE_ARCHIVE,areg_lib>")
target_link_options(libareg PRIVATE -Wl,--version-script=${export_map})
target_link_options(libareg PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=aligned_alloc)
set_property(TARGET libareg APPEND PROPERTY LINK_DEPENDS ${export_map})
