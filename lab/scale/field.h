/* The hosts of a modelled cluster and the placement of its shards, before and after a change. */
#ifndef LAB_SCALE_FIELD_H
#define LAB_SCALE_FIELD_H

#include "lab/scale/scale.h"
#include "reconfig/placement/placement.h"

struct field {
    struct placement_rules rules;
    unsigned host_count;
    struct placement_host *hosts;
    uint16_t *members;    /* [shard * n + position] */
    uint16_t *before;     /* the same before field_change() */
    uint64_t *shard_keys; /* registers of each shard */
    unsigned spare_first; /* "groups": the next host that belongs to no group */
};

enum change_kind { CHANGE_ADD, CHANGE_LOSE, CHANGE_LOSE_RACKS, CHANGE_GROW };

/** Parse a change such as "lose 10"; AREG_EINVAL if it is malformed. */
enum areg_error field_parse_change(const char *text, enum change_kind *kind, unsigned *count) MUST_USE;

/** Create the hosts, place the shards and count each shard's keys. Call field_fini() even after an error. */
enum areg_error field_init(struct field *field, const struct scale_options *options) MUST_USE;
void field_fini(struct field *field);
/** Apply `options->change` to the hosts, and place the shards again. */
enum areg_error field_change(struct field *field, const struct scale_options *options) MUST_USE;

/** The host indices of a shard's members. */
static inline const uint16_t *field_members(const struct field *field, uint32_t shard)
{
    return &field->members[(size_t)shard * field->rules.member_count];
}
static inline size_t field_slot_count(const struct field *field)
{
    return (size_t)field->rules.shard_count * field->rules.member_count;
}
/** The shard of the key with this number, hashed as in cluster_shard_of_key(). */
uint32_t field_shard_of_key(const struct field *field, uint64_t key);
/** The size of one fragment of a value. */
uint64_t field_fragment_bytes(const struct scale_options *options);

#endif
