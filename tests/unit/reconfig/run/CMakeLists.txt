areg_unit_tests(LIBRARIES areg_reconfig_run)
target_link_options(test_reconfig_run_recovery_rescue_checks PRIVATE
                    -Wl,--wrap=hosts_ask,--wrap=client_address_of,--wrap=map_access)
# These compare the advice as status prints it.
target_link_libraries(test_reconfig_run_status_next_step PRIVATE areg_reconfig_cli)
target_link_libraries(test_reconfig_run_recovery_rescue_advice PRIVATE areg_reconfig_cli)
# The restore meets a cluster in memory.
foreach(name admin_survey view_drop hosts_check_admin usage_of admin_read_settings admin_edit_settings founding_check
        founding_run edit_run auto_rebuild_set inquiry_update_map allow_place_read allow_place_store secure_prepare
        secure_store malloc calloc realloc aligned_alloc free)
    target_link_options(test_reconfig_run_recovery_restore PRIVATE -Wl,--wrap=${name})
endforeach()
target_sources(test_reconfig_run_recovery_restore PRIVATE ${PROJECT_SOURCE_DIR}/tests/fault/memory.c)
