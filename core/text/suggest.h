/* Suggests corrections for mistyped names. */
#ifndef CORE_TEXT_SUGGEST_H
#define CORE_TEXT_SUGGEST_H

/** The candidate that `word` was probably meant to be; NULL if none is near. `candidates` ends with a NULL. */
const char *text_suggest(const char *word, const char *const *candidates);

#endif
