areg_folder(client
    SOURCES carried.c chain.c client.c confirm.c cut.c decide.c denials.c dispatch.c latency.c listing.c move.c
            operation.c
            peers.c phases.c rebuild.c reconfigure.c sequence.c settle.c timers.c
    LIBRARIES areg_link areg_reconfig areg_dap areg_codec areg_core
    PLANTED)
