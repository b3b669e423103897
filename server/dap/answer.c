#include "server/dap/answer.h"

const struct dap_answer *dap_answer_of(struct code code)
{
    switch (code_speaks(code)) {
    case DAP_ABD:
        return &abd_answer;
    case DAP_TREAS:
        return &treas_answer;
    case DAP_LDR:
        return &ldr_answer;
    default:
        return NULL;
    }
}
