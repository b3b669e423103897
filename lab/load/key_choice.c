#include "lab/load/key_choice.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The skew of "latest", as in YCSB. */
static const double LATEST_THETA = 0.99;
/* With this skew, the first key already gets 99.9 % of the operations. */
static const double THETA_MAX = 10;

/* The integral of x^-theta from 1 to x. expm1() keeps it precise when theta is near 1. */
static double area_to(double theta, double x)
{
    const double power = 1 - theta;
    return power == 0 ? log(x) : expm1(power * log(x)) / power;
}

/* The inverse of area_to(). */
static double end_of_area(double theta, double area)
{
    const double power = 1 - theta;
    return exp(power == 0 ? area : log1p(fmax(power * area, -1)) / power);
}

enum areg_error key_choice_parse(const char *text, uint64_t key_count, struct key_choice *choice)
{
    static const char zipf[] = "zipf:";
    *choice = (struct key_choice){.key_count = key_count};
    if (key_count < 1)
        return AREG_EINVAL;
    if (strcmp(text, "uniform") == 0)
        return AREG_OK;
    if (strcmp(text, "in-turn") == 0) {
        choice->kind = KEY_IN_TURN;
        return AREG_OK;
    }
    double theta = LATEST_THETA;
    choice->kind = KEY_LATEST;
    if (strcmp(text, "latest") != 0) {
        if (strncmp(text, zipf, strlen(zipf)) != 0)
            return AREG_EINVAL;
        char *end;
        theta = strtod(text + strlen(zipf), &end);
        if (*end || end == text + strlen(zipf) || !(theta > 0 && theta <= THETA_MAX))
            return AREG_EINVAL;
        choice->kind = KEY_ZIPF;
    }
    choice->theta = theta;
    choice->area_min = area_to(theta, 1.5) - 1;
    choice->area_max = area_to(theta, (double)key_count + 0.5);
    return AREG_OK;
}

/*
 * Rejection-inversion (Hörmann and Derflinger, 1996). Rank r has the area under the curve from r - 0.5 to r + 0.5,
 * which is a little more than its weight r^-theta. A draw that falls into the excess is repeated.
 */
static uint64_t next_rank(const struct key_choice *choice, struct random_source *random)
{
    enum { FRACTION_BITS = 53 };
    for (;;) {
        const double fraction =
            (double)(random_next(random) >> (64 - FRACTION_BITS)) / (double)(UINT64_C(1) << FRACTION_BITS);
        const double area = choice->area_min + fraction * (choice->area_max - choice->area_min);
        const double rank = fmin(fmax(round(end_of_area(choice->theta, area)), 1), (double)choice->key_count);
        if (area >= area_to(choice->theta, rank + 0.5) - pow(rank, -choice->theta))
            return (uint64_t)rank - 1;
    }
}

uint64_t key_choice_next(const struct key_choice *choice, uint64_t turn, struct random_source *random)
{
    switch (choice->kind) {
    case KEY_IN_TURN:
        return turn % choice->key_count;
    case KEY_ZIPF:
        return next_rank(choice, random);
    case KEY_LATEST:
        return (turn % choice->key_count + choice->key_count - 1 - next_rank(choice, random)) % choice->key_count;
    default:
        return random_below(random, choice->key_count);
    }
}
