areg_folder(PROGRAM aregd LIBRARIES areg_server_tasks areg_client_health areg_net_daemon)
# Below /usr and /usr/local, systemd finds it there.
install(FILES ${PROJECT_SOURCE_DIR}/configs/systemd/aregd.service DESTINATION lib/systemd/system)
