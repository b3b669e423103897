# What makes an installed prefix usable from outside: the header, the pkg-config file, and the CMake package. Each
# target's own installation stands where the target is declared.

include(CMakePackageConfigHelpers)

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/areg)
set(generated_dir ${PROJECT_BINARY_DIR}/package)

file(RELATIVE_PATH PREFIX_FROM_PKGCONFIG /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
configure_file(${PROJECT_SOURCE_DIR}/scripts/package/libareg.pc.in ${generated_dir}/libareg.pc @ONLY)
configure_package_config_file(${PROJECT_SOURCE_DIR}/scripts/package/aregConfig.cmake.in
                              ${generated_dir}/aregConfig.cmake INSTALL_DESTINATION ${package_dir})
# Programs that were written for a release work with all later ones that have the same SONAME.
write_basic_package_version_file(${generated_dir}/aregConfigVersion.cmake VERSION ${AREG_VERSION}
                                 COMPATIBILITY SameMajorVersion)

install(FILES ${PROJECT_SOURCE_DIR}/include/areg.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(FILES ${generated_dir}/libareg.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
install(FILES ${generated_dir}/aregConfig.cmake ${generated_dir}/aregConfigVersion.cmake DESTINATION ${package_dir})
install(EXPORT aregTargets NAMESPACE areg:: DESTINATION ${package_dir})
if(TARGET aregd)
    execute_process(COMMAND ${CMAKE_COMMAND} -DREADELF=${CMAKE_READELF} -DLIBRARY=${pkgcfg_lib_AREG_ISAL_isal}
                            -DOUTPUT=${generated_dir} -P ${CMAKE_CURRENT_LIST_DIR}/WriteUnits.cmake
                    COMMAND_ERROR_IS_FATAL ANY)
    foreach(unit aregd.service areg-s3.service areg-gateway.service areg-backup.service areg-backup.timer)
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS configs/systemd/${unit})
        # Below /usr and /usr/local, systemd finds it there.
        install(FILES ${generated_dir}/${unit} DESTINATION lib/systemd/system)
    endforeach()
    install(FILES ${generated_dir}/aregd@.service DESTINATION lib/systemd/system)
endif()
