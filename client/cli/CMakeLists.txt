# Everything but main(), for unit tests.
areg_folder(client_cli
    SOURCES cli.c command_get.c command_log.c command_ls.c command_ping.c command_put.c content.c log_append.c
            log_read.c
    LIBRARIES libareg areg_cli areg_text areg_core)
areg_program(areg SOURCES main.c LIBRARIES areg_client_cli)
