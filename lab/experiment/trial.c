#include "lab/experiment/trial.h"

#include <stdlib.h>
#include <string.h>

bool trial_is_transacting(const struct trial *trial)
{
    return strcmp(trial->functions, "transactions") == 0;
}

unsigned trial_load_count(const struct trial *trial)
{
    return trial->group_count > 0 ? trial->group_count : 1;
}

uint64_t trial_window_ns(uint64_t duration_ns)
{
    enum { MS = 1000000, WINDOW_AIM = 200 };
    static const unsigned steps[] = {1, 2, 5};
    if (duration_ns == UINT64_MAX)
        return UINT64_C(100) * MS;
    for (uint64_t unit_ns = MS;; unit_ns *= 10)
        for (unsigned i = 0; i < 3; i++)
            if (steps[i] * unit_ns * WINDOW_AIM >= duration_ns)
                return steps[i] * unit_ns;
}

void measurement_fini(struct measurement *result)
{
    free(result->windows);
    result->windows = NULL;
    result->window_count = 0;
}
