areg_unit_tests(LIBRARIES areg_reconfig_health)
target_sources(test_reconfig_health_rebuild PRIVATE ${PROJECT_SOURCE_DIR}/tests/fault/memory.c)
target_link_options(test_reconfig_health_rebuild PRIVATE
                    LINKER:--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=aligned_alloc,--wrap=free
                    LINKER:--wrap=settings_register_edit)
target_link_options(test_reconfig_health_hosts PRIVATE LINKER:--wrap=client_address_of)
