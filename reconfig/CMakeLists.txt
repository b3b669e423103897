areg_folder(reconfig
    SOURCES config_answer.c config_ask.c history_answer.c history_page.c transfer_answer.c
    LIBRARIES areg_dap areg_store areg_core
    PLANTED)
