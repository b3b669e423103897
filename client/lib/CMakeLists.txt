# All of the library as objects that unit tests can link, internals included; libareg.so is the same with a closed door.
areg_folder(SUBFOLDERS backup EXCEPT allocations.c bindings.c version.c
            LIBRARIES areg_client_backup areg_net_socket areg_core_cli)

# An exception that a callback throws, and the cancellation of a thread, leave the handle in order on their way out.
target_compile_options(areg_client_lib PRIVATE -fexceptions)

set(export_map ${CMAKE_CURRENT_SOURCE_DIR}/areg.map)
string(REGEX MATCH "^[0-9]+" version_major ${AREG_VERSION})
add_library(libareg SHARED allocations.c bindings.c version.c)
add_library(areg::areg ALIAS libareg)
set_target_properties(libareg PROPERTIES OUTPUT_NAME areg EXPORT_NAME areg VERSION ${AREG_VERSION}
                      SOVERSION ${version_major} LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib
                      LINK_DEPENDS ${export_map} AREG_LTO ON)
target_include_directories(libareg PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
                                          $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_libraries(libareg PRIVATE "$<LINK_LIBRARY:WHOLE_ARCHIVE,areg_client_lib>")
target_link_options(libareg PRIVATE -Wl,--version-script=${export_map} -Wl,-Bsymbolic-functions)
# dlclose() must not unmap the library: a thread that looks up a name may outlive the last handle.
target_link_options(libareg PRIVATE -Wl,-z,nodelete)
target_link_options(libareg PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=aligned_alloc)
install(TARGETS libareg EXPORT aregTargets LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
