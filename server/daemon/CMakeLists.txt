# All of the program but main(), for its tests.
areg_folder(daemon
    SOURCES agent.c amendment.c cores.c credentials.c errands.c genesis.c heap.c host.c keeper.c latency.c log.c
            mentions.c peers.c puller.c refusals.c relaunch.c repairs.c roll.c scrub.c service.c settings.c
            status.c troubles.c warden.c work.c writer.c
    LIBRARIES areg_lib areg_worker areg_client areg_link areg_router areg_server areg_store areg_wire areg_cli areg_core
              areg_secure Threads::Threads)
areg_program(aregd SOURCES main.c LIBRARIES areg_daemon)
# Below /usr and /usr/local, systemd finds it there.
install(FILES ${PROJECT_SOURCE_DIR}/packaging/aregd.service DESTINATION lib/systemd/system)
