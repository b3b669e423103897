/*
 * The optimisations that can be switched off: their names, and the current selection.
 */
#include "core/ablation.h"

#include "sim/study/study.h"

#include <string.h>

static const char *const names[] = {
    [ABLATION_ONE_ROUND_READ] = "one-round-read",
    [ABLATION_PIGGYBACKED_NEXT] = "piggybacked-next",
    [ABLATION_CONFIRM] = "confirm",
    [ABLATION_TWO_STEP_GET_DATA] = "two-step-get-data",
    [ABLATION_ADOPT] = "adopt",
    [ABLATION_DIRECT_TRANSFER] = "direct-transfer",
};

static_assert(sizeof names / sizeof names[0] == ABLATION_COUNT, "every ablation has a name");

unsigned ablations_active;

const char *ablation_name(enum ablation ablation)
{
    return names[ablation];
}

enum areg_error ablation_parse(const char *text, unsigned *switched_off)
{
    *switched_off = 0;
    if (text[0] == 0 || strcmp(text, "none") == 0)
        return AREG_OK;
    if (strcmp(text, "all") == 0) {
        *switched_off = (1u << ABLATION_COUNT) - 1;
        return AREG_OK;
    }
    for (unsigned i = 0; i < ABLATION_COUNT; i++)
        if (strcmp(text, names[i]) == 0)
            *switched_off = 1u << i;
    return *switched_off ? AREG_OK : AREG_EINVAL;
}

void ablation_set(unsigned switched_off)
{
    ablations_active = switched_off;
}
