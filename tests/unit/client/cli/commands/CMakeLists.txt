areg_unit_tests(LIBRARIES areg_client_cli_commands)
target_link_options(test_client_cli_commands_content PRIVATE -Wl,--wrap=fsync)
foreach(name areg_export areg_import_check areg_close call_open backup_display_pass_signal backup_display_progress
        backup_display_end strdup calloc flock fsync scandir setmntent)
    target_link_options(test_client_cli_commands_backup PRIVATE LINKER:--wrap=${name})
endforeach()
