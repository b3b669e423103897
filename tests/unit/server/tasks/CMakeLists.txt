areg_unit_tests(LIBRARIES areg_server_tasks test_fixture)
foreach(test worker registration settler tasks)
    target_sources(test_server_tasks_${test} PRIVATE working_host.c)
endforeach()
target_link_options(test_server_tasks_collection PRIVATE -Wl,--wrap=client_submit,--wrap=client_room)
target_link_options(test_server_tasks_object_outage PRIVATE
                    -Wl,--wrap=client_submit,--wrap=client_room,--wrap=client_map,--wrap=replica_beat_count)
