/* Suggests corrections for mistyped names. */
#ifndef CORE_TEXT_SUGGEST_H
#define CORE_TEXT_SUGGEST_H

/** The candidate that `word` was probably meant to be; NULL if none is near. `candidates` ends with a NULL. */
const char *text_suggest(const char *word, const char *const *candidates);

struct hint {
    char text[80];
};
/** The same as the end of a message: ` (did you mean "quota"?)`, or "". */
struct hint text_hint(const char *word, const char *const *candidates);

/** The position of `word` among the candidates, or -1. */
int text_find(const char *word, const char *const *candidates);

struct name_list {
    char text[512];
};
/** The candidates, separated by ", ". */
struct name_list text_list(const char *const *candidates);

#endif
