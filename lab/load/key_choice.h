/*
 * Chooses the key of the next operation: uniformly at random, round robin, or by a Zipf distribution that favours
 * either fixed keys or the most recently written ones.
 */
#ifndef LAB_LOAD_KEY_CHOICE_H
#define LAB_LOAD_KEY_CHOICE_H

#include "core/base/error.h"
#include "core/base/random.h"

enum key_choice_kind { KEY_UNIFORM, KEY_IN_TURN, KEY_ZIPF, KEY_LATEST };

struct key_choice {
    enum key_choice_kind kind;
    uint64_t key_count;
    /* Of the Zipf distribution: the exponent, and the range from which next_rank() draws. */
    double theta;
    double area_min;
    double area_max;
};

#define KEY_ZIPF_FORM "zipf:THETA with 0 < THETA <= 10"

/** "uniform", "in-turn", "latest", or KEY_ZIPF_FORM; key_count >= 1. AREG_EINVAL for anything else. */
enum areg_error key_choice_parse(const char *text, uint64_t key_count, struct key_choice *choice) MUST_USE;
/**
 * Choose a key index below `key_count`; with KEY_ZIPF, 0 is the most frequent. `turn` counts the earlier choices. With
 * KEY_LATEST it counts the earlier writes, which go round robin, and the last written key is the most frequent.
 */
uint64_t key_choice_next(const struct key_choice *choice, uint64_t turn, struct random_source *random);

#endif
