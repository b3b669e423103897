areg_unit_tests(LIBRARIES areg_client_backup test_fixture)

# The cluster and the files of the tests of imports.
add_library(test_import_fixture STATIC import_target.c import_text.c)
target_link_libraries(test_import_fixture PUBLIC areg_client_backup test_fixture)
target_link_options(test_import_fixture INTERFACE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=aligned_alloc
                    -Wl,--wrap=client_pool,--wrap=client_known_floor)
foreach(test import import_logs import_objects import_pools import_file setup)
    target_link_libraries(test_client_backup_${test} PRIVATE test_import_fixture)
endforeach()
target_link_options(test_client_backup_setup PRIVATE -Wl,--wrap=direct_run,--wrap=sequence_known_config,--wrap=port_map
                    -Wl,--wrap=port_await_map,--wrap=settings_register_read,--wrap=settings_register_read_copies)

# The stage of the tests of exports (stage.h) replaces the engine.
add_library(test_export_stage OBJECT stage.c stage_files.c stage_keys.c)
target_link_libraries(test_export_stage PUBLIC areg_client_backup areg_core_text PkgConfig::CMOCKA)
foreach(name malloc calloc realloc free client_cluster port_await_cluster client_map client_adopt_map
        client_map_expected_ns client_pool client_known_floor client_known_rescue_ns sequence_known_config map_decode
        machine_listed_keys settings_register_read settings_register_read_copies)
    target_link_options(test_export_stage INTERFACE LINKER:--wrap=${name})
endforeach()
foreach(test export export_logs export_races instant parts)
    target_link_libraries(test_client_backup_${test} PRIVATE test_export_stage)
endforeach()
