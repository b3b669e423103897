set(release_lab ${PROJECT_SOURCE_DIR}/build/release/bin/areg-lab)

# Random seeds for a fixed time.
set(campaign ${CMAKE_CURRENT_SOURCE_DIR}/campaign.sh)
if(AREG_SANITIZE)
    # Even a short run outlasts the time of its mode, so a second job would only double the work.
    areg_test(sim.campaign quick BUSY COMMAND ${campaign} $<TARGET_FILE:areg-lab> 10 --jobs 1 --ops 100)
else()
    areg_test(sim.campaign quick BUSY COMMAND ${campaign} $<TARGET_FILE:areg-lab> 10)
endif()
areg_test(sim.campaign.soak soak ALONE NO_SANITIZER BUILD release ENVIRONMENT AREG_SLOW_MODES=1
          COMMAND ${campaign} ${release_lab} 3600)
areg_test(sim.tolerance.soak soak ALONE NO_SANITIZER BUILD release ENVIRONMENT AREG_TEST_MODE=--tolerance
          COMMAND ${campaign} ${release_lab} 3600)
areg_test(sim.machines.soak soak ALONE NO_SANITIZER BUILD release ENVIRONMENT AREG_TEST_MODE=--machines
          COMMAND ${campaign} ${release_lab} 7200)

# Seeds that have found a bug before.
areg_test(sim.regress suite BUSY LONG_WITH_SANITIZER
          COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/regress.sh $<TARGET_FILE:areg-lab>
                  ${CMAKE_CURRENT_SOURCE_DIR}/regress.seeds)

areg_test(sim.disasters.long long ALONE NO_SANITIZER BUILD release
          COMMAND ${release_lab} sim -q --disaster --seeds 2500 --ops 200 --clients 3)
areg_test(sim.disasters.map.long long ALONE NO_SANITIZER BUILD release
          COMMAND ${release_lab} sim -q --disaster --map --seeds 2500 --ops 20 --clients 2)
areg_test(sim.disasters.backups.long long ALONE NO_SANITIZER BUILD release
          COMMAND ${release_lab} sim -q --backups --disaster --seeds 100 --ops 60)
areg_test(sim.disasters.backups.map.long long ALONE NO_SANITIZER BUILD release
          COMMAND ${release_lab} sim -q --backups --disaster --map --seeds 100 --ops 60)
areg_test(sim.disasters.objects.long long ALONE NO_SANITIZER BUILD release
          COMMAND ${release_lab} sim -q --objects --disaster --seeds 100 --ops 20 --clients 2)
areg_test(sim.disasters.watchers.long long ALONE NO_SANITIZER BUILD release
          COMMAND ${release_lab} sim -q --watchers --disaster --map --seeds 100 --ops 20 --clients 2)
areg_test(sim.machines.long long ALONE NO_SANITIZER BUILD release COMMAND ${release_lab} sim -q --machines --seeds 500)
areg_test(sim.instants.long long ALONE NO_SANITIZER BUILD release COMMAND ${release_lab} sim -q --instants --seeds 100)
areg_test(sim.instants.backups.long long ALONE NO_SANITIZER BUILD release
          COMMAND ${release_lab} sim -q --instants --backups --seeds 30 --ops 60)
