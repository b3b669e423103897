areg_folder(PROGRAM areg LIBRARIES areg_client_cli libareg)
# libareg.so exports only the functions of areg.h.
target_sources(areg_client_cli_commands PRIVATE ../../log/removal.c)
