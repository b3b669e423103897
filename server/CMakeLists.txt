areg_folder(server
    SOURCES configurations.c fence.c guard.c memberships.c mend.c note.c numbers.c replica.c suspects.c sweep.c upkeep.c
    LIBRARIES areg_reconfig areg_dap areg_store areg_core
    PLANTED)
