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
