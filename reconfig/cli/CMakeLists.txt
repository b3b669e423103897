# Everything but main(), for unit tests. It uses the inside of libareg, so it is linked with that, not with libareg.so.
areg_folder(admin
    SOURCES allow_edit.c allow_place.c census.c command_advise.c command_allow.c command_apply.c command_history.c
            command_keygen.c command_plan.c command_progress.c command_scrub.c command_secure.c command_status.c
            exposure.c facts.c findings.c forecast.c health.c hosts.c kept.c knock.c lack.c measure.c past.c print.c
            program.c proposal.c queries.c rate.c reach.c runs.c scrubs.c settle.c shards.c signals.c verdict.c view.c
            watch.c workers.c
    LIBRARIES areg_cli areg_lib areg_plan areg_reconfig areg_net areg_core)
areg_program(areg-reconfig SOURCES main.c LIBRARIES areg_admin)
