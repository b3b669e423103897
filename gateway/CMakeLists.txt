pkg_check_modules(S3_LIBRARIES REQUIRED IMPORTED_TARGET expat gnutls jansson libcrypto>=3.0 libisal)
areg_folder(PROGRAM areg-s3 EXCEPT gateway_main.c SUBFOLDERS api users s3 s3/protocol s3/operations
            LIBRARIES areg_client_cli libareg areg_net_daemon PkgConfig::S3_LIBRARIES)

file(GLOB console_files CONFIGURE_DEPENDS console/*)
set(console_source ${PROJECT_BINARY_DIR}/generated/console_files.c)
set(embed ${PROJECT_SOURCE_DIR}/scripts/cmake/EmbedConsole.cmake)
add_custom_command(OUTPUT ${console_source} DEPENDS ${embed} ${console_files} console
    COMMAND ${CMAKE_COMMAND} -DFOLDER=${CMAKE_CURRENT_SOURCE_DIR}/console -DOUTPUT=${console_source} -P ${embed})
target_sources(areg_gateway PRIVATE ${console_source})

add_executable(areg-gateway gateway_main.c)
set_target_properties(areg-gateway PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin
                      INSTALL_RPATH "$ORIGIN/../${CMAKE_INSTALL_LIBDIR}")
target_link_libraries(areg-gateway PRIVATE areg_gateway)
install(TARGETS areg-gateway RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
