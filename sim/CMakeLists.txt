# Links the build of the engines that contains the planted bugs (core/plant.h).
areg_folder(SUBFOLDERS disaster machines study subjects
            LIBRARIES areg_sim_history areg_reconfig_run_planted areg_server_tasks_planted areg_client_backup_planted m)

# Simulated hosts report with the code of aregd, whose library cannot be linked with the planted engines.
target_sources(areg_sim PRIVATE ${PROJECT_SOURCE_DIR}/server/daemon/status.c)
