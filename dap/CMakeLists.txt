areg_folder(dap
    SOURCES abd_answer.c answer.c ask.c claim_answer.c ldr_answer.c ldr_ask.c list_answer.c list_ask.c location.c
            settle_ask.c treas_answer.c treas_ask.c
    LIBRARIES areg_codec areg_store areg_core
    PLANTED)
