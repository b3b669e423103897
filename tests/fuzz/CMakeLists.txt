# One fuzzer for each decoder of bytes from outside, and for the link behind them. Every build replays the corpus
# through the same entry points, as fuzz.corpus.DECODER; with AREG_FUZZ (and clang) there is also the fuzzer itself:
#
#     cmake --preset fuzz && ninja -C build/fuzz fuzz_replies
#     mkdir found && build/fuzz/tests/fuzz/fuzz_replies -max_total_time=60 found tests/fuzz/corpus/replies
#
# What a fuzzer finds is fixed, and the input joins the corpus.

if(AREG_FUZZ AND NOT CMAKE_C_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "AREG_FUZZ needs clang: -DCMAKE_C_COMPILER=clang-22")
endif()

add_library(fuzz_packet STATIC packet.c)
target_link_libraries(fuzz_packet PUBLIC areg_server_dap areg_client_lib areg_client_txn areg_net_link areg_net_socket
                      areg_net_wire)

set(gateway_decoders s3_head s3_chunks s3_xml s3_form s3_settings api_target api_body api_origin user_table)
foreach(decoder requests replies lines link status zmtp handshake config cluster map key_page allow stored history_page
        index record wal report syntax batch_input export watch_page history_lines token txn channel env_line
        backup_notes object ${gateway_decoders})
    set(library fuzz_packet)
    if(decoder IN_LIST gateway_decoders)
        set(library areg_gateway)
    endif()
    add_executable(replay_${decoder} replay.c ${decoder}.c)
    target_link_libraries(replay_${decoder} PRIVATE ${library})
    areg_test(fuzz.corpus.${decoder} quick BUSY
              COMMAND replay_${decoder} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${decoder})
    if(AREG_FUZZ)
        add_executable(fuzz_${decoder} ${decoder}.c)
        target_link_libraries(fuzz_${decoder} PRIVATE ${library})
        target_link_options(fuzz_${decoder} PRIVATE -fsanitize=fuzzer)
    endif()
endforeach()
# client/cli calls libareg, which must come after it.
target_link_libraries(replay_status PRIVATE areg_reconfig_cli areg_client_cli areg_client_lib)
target_link_libraries(replay_backup_notes PRIVATE areg_client_cli)
target_link_libraries(replay_history_lines PRIVATE areg_sim_history)
target_link_libraries(replay_report PRIVATE areg_server_replica)
target_link_libraries(replay_index PRIVATE areg_server_store)
target_link_libraries(replay_record PRIVATE areg_server_store)
target_link_libraries(replay_wal PRIVATE areg_server_store)
target_link_libraries(replay_batch_input PRIVATE areg_client_cli_commands)
# These are compiled in, because the rest of the laboratory needs the shared library.
set(channel_source ${PROJECT_SOURCE_DIR}/lab/remote/channel.c)
set(env_line_source ${PROJECT_SOURCE_DIR}/lab/simulator/tenants_line.c)
target_sources(replay_channel PRIVATE ${channel_source})
target_sources(replay_env_line PRIVATE ${env_line_source})
set(without_x25519 -Wl,--wrap=crypto_scalarmult_curve25519,--wrap=crypto_scalarmult_curve25519_base)
target_link_options(replay_handshake PRIVATE ${without_x25519})
if(AREG_FUZZ)
    target_link_libraries(fuzz_status PRIVATE areg_reconfig_cli areg_client_cli areg_client_lib)
    target_link_libraries(fuzz_backup_notes PRIVATE areg_client_cli)
    target_link_libraries(fuzz_history_lines PRIVATE areg_sim_history)
    target_link_libraries(fuzz_report PRIVATE areg_server_replica)
    target_link_libraries(fuzz_index PRIVATE areg_server_store)
    target_link_libraries(fuzz_record PRIVATE areg_server_store)
    target_link_libraries(fuzz_wal PRIVATE areg_server_store)
    target_link_libraries(fuzz_batch_input PRIVATE areg_client_cli_commands)
    target_sources(fuzz_channel PRIVATE ${channel_source})
    target_sources(fuzz_env_line PRIVATE ${env_line_source})
    target_link_options(fuzz_handshake PRIVATE ${without_x25519})
endif()

# For tests/cluster/security/test_handshakes.py.
add_executable(handshakes handshakes.c)
target_link_libraries(handshakes PRIVATE areg_net_socket)
