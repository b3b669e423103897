#include "core/text/suggest.h"

#include "core/base/check.h"

#include <stdio.h>
#include <string.h>

enum { WORD_BYTES_MAX = 48 }; /* longer words get no suggestion */

/* The Levenshtein distance, with a swap of two adjacent characters counted as one edit. */
static unsigned edit_distance(const char *a, const char *b)
{
    const size_t a_bytes = strlen(a);
    const size_t b_bytes = strlen(b);
    CHECK(a_bytes <= WORD_BYTES_MAX && b_bytes <= WORD_BYTES_MAX);
    unsigned cost[WORD_BYTES_MAX + 1][WORD_BYTES_MAX + 1];
    for (size_t i = 0; i <= a_bytes; i++)
        cost[i][0] = (unsigned)i;
    for (size_t j = 0; j <= b_bytes; j++)
        cost[0][j] = (unsigned)j;
    for (size_t i = 1; i <= a_bytes; i++) {
        for (size_t j = 1; j <= b_bytes; j++) {
            unsigned best = cost[i - 1][j - 1] + (a[i - 1] != b[j - 1]);
            if (cost[i - 1][j] + 1 < best)
                best = cost[i - 1][j] + 1;
            if (cost[i][j - 1] + 1 < best)
                best = cost[i][j - 1] + 1;
            const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
            if (swapped && cost[i - 2][j - 2] + 1 < best)
                best = cost[i - 2][j - 2] + 1;
            cost[i][j] = best;
        }
    }
    return cost[a_bytes][b_bytes];
}

const char *text_suggest(const char *word, const char *const *candidates)
{
    const size_t word_bytes = strlen(word);
    if (word_bytes < 2 || word_bytes > WORD_BYTES_MAX)
        return NULL;
    const char *best = NULL;
    unsigned best_distance = (unsigned)(word_bytes + 2) / 3;
    for (; *candidates; candidates++) {
        if (strlen(*candidates) > WORD_BYTES_MAX)
            continue;
        const bool is_start = strncmp(word, *candidates, word_bytes) == 0;
        const unsigned distance = is_start ? 1 : edit_distance(word, *candidates);
        if (distance < best_distance || (distance == best_distance && !best)) {
            best = *candidates;
            best_distance = distance;
        }
    }
    return best;
}

struct hint text_hint(const char *word, const char *const *candidates)
{
    struct hint hint = {""};
    const char *near = text_suggest(word, candidates);
    if (near)
        snprintf(hint.text, sizeof hint.text, " (did you mean \"%s\"?)", near);
    return hint;
}

int text_find(const char *word, const char *const *candidates)
{
    for (int i = 0; candidates[i]; i++)
        if (strcmp(word, candidates[i]) == 0)
            return i;
    return -1;
}

struct name_list text_list(const char *const *candidates)
{
    struct name_list list = {""};
    for (unsigned i = 0; candidates[i]; i++) {
        const size_t used = strlen(list.text);
        snprintf(list.text + used, sizeof list.text - used, "%s%s", i > 0 ? ", " : "", candidates[i]);
    }
    return list;
}
