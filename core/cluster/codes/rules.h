/* The descriptor of one kind of code. Only core/cluster/code.c reads it. */
#ifndef CORE_CLUSTER_CODES_RULES_H
#define CORE_CLUSTER_CODES_RULES_H

#include "core/cluster/code.h"

struct code_rules {
    enum dap_kind speaks;       /* the primitive whose messages it uses */
    const char *name;           /* "rs" */
    char separator;             /* between the two numbers in its text; 0: there is only one number */
    bool has_shape;             /* `shape` is used, and is part of the binary form */
    bool hands_off;             /* see code_hands_off() */
    const char *const *samples; /* ends with a NULL */
    /** Whether code_plain() chooses this kind for `k`; true for exactly one kind. NULL: never. */
    bool (*is_plain_for)(unsigned k);
    /** Build a code from the numbers in its text, without validating it. `second` is 0 if there is only one. */
    struct code (*make)(unsigned first, unsigned second);
    void (*numbers)(struct code code, unsigned numbers[2]);
    /** The caller has already checked 1 <= k <= n <= MEMBER_COUNT_MAX. */
    bool (*is_possible)(struct code code);
    struct voters (*holders)(struct code code);  /* NULL: all */
    struct voters (*deciders)(struct code code); /* NULL: all */
    bool (*is_quorum)(struct code code, enum quorum quorum, struct voters members);
    int (*spare_count)(struct code code, struct voters members); /* below 0: there is no quorum */
    struct code_costs (*costs)(struct code code, unsigned delta);
    struct code (*like)(struct code code, unsigned n);
};

#define CODE_KIND_DECLARATION(kind, number, rules, form) extern const struct code_rules rules;
CODE_KINDS(CODE_KIND_DECLARATION)

#endif
