/*
 * Configurations: which hosts store a shard, and with which code (docs/internals/protocol.md, "Changing the
 * configuration").
 *
 * A configuration is immutable. Its canonical encoding is called its descriptor, and its id is the digest of that, so
 * each can be checked against the other. Two configurations with the same members still differ in index, parent, author
 * or time, so ids are never reused (S8).
 */
#ifndef CORE_CLUSTER_CONFIG_H
#define CORE_CLUSTER_CONFIG_H

#include "core/cluster/code.h"
#include "core/cluster/pool_kind.h"

struct config_id {
    uint8_t bytes[16];
};

struct host_id {
    char text[HOST_ID_BYTES_MAX + 1];
};

struct member {
    struct host_id id;
    char address[ADDRESS_BYTES_MAX + 1];
    uint8_t public_key[32]; /* zeroes: no key */
    uint64_t incarnation;   /* 0: the first one that the host registers (genesis) */
};

struct config {
    struct config_id id;      /* digest of the canonical encoding of all other fields */
    struct config_id cluster; /* digest of the cluster map; configurations of other clusters are rejected */
    uint32_t shard;
    uint32_t index;          /* in the shard's sequence; c0 has 0 */
    struct config_id parent; /* the configuration before; of c0: zeroes */
    struct code code;
    uint16_t delta;
    enum pool_kind kind;  /* no successor has an earlier one */
    uint8_t member_count; /* = code.n */
    struct member members[MEMBER_COUNT_MAX];
    uint64_t floor_z; /* core/cluster/floor.h; 0 unless it is transactional */
    uint64_t time_ns; /* since 1970; of c0: 0 */
    char author[HOST_ID_BYTES_MAX + 1];
    char reason[REASON_BYTES_MAX + 1];
};

/** The successor of a configuration as a host knows it: status only ever goes NONE, PENDING, FINALIZED. */
enum link_status {
    LINK_NONE = 0,
    LINK_PENDING = 1,
    LINK_FINALIZED = 2,
};

struct link {
    enum link_status status;
    struct slice descriptor; /* canonical encoding; empty if NONE */
};

bool config_id_equal(struct config_id a, struct config_id b);
/** 32 hexadecimal digits and a NUL. */
enum { CONFIG_ID_TEXT_BYTES = 33 };
const char *config_id_print(struct config_id id, char text[CONFIG_ID_TEXT_BYTES]);

/** 1..text_bytes_max letters, digits, '-', '_' and '.', the first one a letter or a digit; fit for file names. */
bool name_is_valid(const char *text, size_t text_bytes_max);
/** A valid name of up to HOST_ID_BYTES_MAX bytes. */
bool host_id_parse(const char *text, struct host_id *id);
bool host_id_equal(const struct host_id *a, const struct host_id *b);
/** "tcp://HOST:PORT": a name, an IPv4 address or an IPv6 address in brackets, and a port in 1..65535. */
bool address_is_valid(const char *text);

/** Write the canonical encoding (CONFIG_ENCODED_BYTES_MAX is always enough room) and set `config->id` from it. */
size_t config_encode(struct config *config, uint8_t *to, size_t room_bytes);
/** Decode a descriptor. AREG_EINVAL unless it is canonical and describes a valid configuration. */
enum areg_error config_decode(struct slice encoded, struct config *config) MUST_USE;
/**
 * Release 0.2.0 cannot decode a descriptor whose code has handoffs. For such a one, write a stand-in that it can: the
 * shard's c0 with the same members and whole copies. No host ever has it, and config_decode() rejects it.
 * Returns its size; 0: the descriptor needs none.
 */
size_t config_stand_in(struct slice encoded, uint8_t to[CONFIG_ENCODED_BYTES_MAX]);
/** Whether both belong to the same shard of the same cluster. */
bool config_same_shard(const struct config *a, const struct config *b);
/** The position of a host among the members; -1 if it is not a member. */
int config_member_index(const struct config *config, const struct host_id *id);

#endif
