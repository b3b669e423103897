find_library(MSGPACK_LIBRARY NAMES msgpack-c msgpackc REQUIRED)
areg_unit_tests(LIBRARIES areg_net_wire ${MSGPACK_LIBRARY})
foreach(test field request reply packet line seal)
    target_sources(test_net_wire_${test} PRIVATE messages.c notation.c)
endforeach()
target_link_libraries(test_net_wire_recorded PRIVATE areg_core_text)
# So that the test decides which allocation of a buffer fails.
target_link_options(test_net_wire_packet PRIVATE LINKER:--wrap=malloc)
