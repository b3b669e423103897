/*
 * With this file, the gateway has the planted bug that the variable AREG_PLANT names.
 */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

bool s3_is_planted(const char *name);

bool s3_is_planted(const char *name)
{
    const char *planted = getenv("AREG_PLANT"); /* NOLINT(concurrency-mt-unsafe): nothing changes the environment */
    return planted && strcmp(planted, name) == 0;
}
