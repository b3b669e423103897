# Tests of the simulator, and tests of the protocol that use it.
areg_unit_tests(LIBRARIES areg_sim)
foreach(name world sequence invariants nemesis costs latency latency_reconfig ldr operations outages quorums
        deadlines decisions expiry repair maps growth watching transactions listings emptied ceilings turns orders
        handoffs redundancy rebuild instants autopilot fates tolerance settings slow_hosts machines overruns partitions)
    target_sources(test_sim_${name} PRIVATE calm.c)
endforeach()
target_link_options(test_sim_quorums PRIVATE LINKER:--wrap=code_is_quorum)
target_link_options(test_sim_decisions PRIVATE LINKER:--wrap=log_op_found,--wrap=log_op_result)
target_link_options(test_sim_tolerance PRIVATE LINKER:--wrap=lack_in_shard,--wrap=findings_worst_health)
foreach(name late_reads plant plant_reconfig decisions expiry calls floors restores roles watching transactions sessions
        objects listings backups instants turns orders ceilings handoffs tolerance machines plant_machines
        partitions)
    target_sources(test_sim_${name} PRIVATE history/search.c plant_find.c)
endforeach()
