# Links the build of the engines that contains the planted bugs (core/plant.h).
areg_folder(sim
    SOURCES ablation.c access.c agent.c connection.c decisions.c events.c expectations.c host.c invariants.c logs.c
            nemesis.c network.c numbers.c plant.c process.c reconfigurer.c repairs.c run.c scenario.c script.c
            script_expect.c script_steps.c script_words.c sequence.c stage.c stage_processes.c study.c study_words.c
            trace.c wardens.c workload.c world.c
    LIBRARIES areg_worker_planted areg_history areg_plan areg_client_planted areg_server_planted
              areg_log areg_link_planted areg_store areg_wire areg_codec areg_core m)
