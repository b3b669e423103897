areg_folder(PLANTED SUBFOLDERS change map recovery security status tuning
            LIBRARIES areg_reconfig_plan areg_client_backup areg_reconfig_health)
