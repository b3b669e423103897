# Links the build of the engines that contains the planted bugs (core/plant.h).
areg_folder(SUBFOLDERS disaster study subjects
            LIBRARIES areg_sim_history areg_reconfig_plan areg_server_tasks_planted areg_client_call_planted m)
