# The commit that the tree is at, which every run of an experiment notes.
set(revision_file ${PROJECT_BINARY_DIR}/generated/revision.c)
add_custom_target(areg_revision BYPRODUCTS ${revision_file}
    COMMAND ${CMAKE_COMMAND} -DSOURCE_DIR=${PROJECT_SOURCE_DIR} -DOUTPUT=${revision_file}
            -P ${PROJECT_SOURCE_DIR}/cmake/WriteRevision.cmake)

areg_folder(lab
    SOURCES cluster/command_host.c cluster/command_shell.c cluster/command_up.c cluster/local_cluster.c
            cluster/local_hosts.c cluster/local_keys.c cluster/process.c cluster/relay.c
            experiment/checks.c experiment/columns.c
            experiment/command_compare.c experiment/command_exp.c experiment/events.c experiment/experiment.c
            experiment/manifest.c experiment/run.c experiment/run_dir.c experiment/settings.c experiment/trial.c
            experiment/trial_local.c experiment/trial_sim.c experiment/trial_watch.c load/bench_report.c
            load/command_bench.c load/command_check.c load/command_summary.c load/histogram.c load/key_choice.c
            load/load.c load/load_client.c report/command_plot.c report/command_report.c report/figure_spec.c
            report/report.c scale/agenda.c scale/balance.c scale/field.c scale/recovery.c scale/scale.c
            scale/simulator.c scale/slow_hosts.c scale/traffic.c simulator/campaign.c simulator/command_sim.c
            simulator/sim_report.c program.c
    LIBRARIES libareg areg_sim areg_cli areg_secure areg_codec areg_core Threads::Threads m)
target_sources(areg_lab PRIVATE ${revision_file})
add_dependencies(areg_lab areg_revision)
areg_program(areg-lab SOURCES main.c LIBRARIES areg_lab)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/configs/experiments DESTINATION ${CMAKE_INSTALL_DATADIR}/areg
        FILES_MATCHING PATTERN "*.cfg")
# The Python program that draws figures and compares runs.
install(DIRECTORY ${PROJECT_SOURCE_DIR}/python/areg_lab DESTINATION ${CMAKE_INSTALL_DATADIR}/areg/python
        FILES_MATCHING PATTERN "*.py" PATTERN "__pycache__" EXCLUDE)
