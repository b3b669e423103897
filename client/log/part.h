/*
 * The stored form of a log's parts. The open part is the log's head; a sealed part is a copy of a full head, with
 * `trimmed` and `swept` set to 0. Numbers are little-endian.
 *
 *   part    "areglog", version 1 (u8), log id, number, trimmed, swept (u64), is_full (u8), count (u16), entries
 *   entry   id (u64), data_bytes (u32), is_large (u8), tag_count (u8), tags (u64), the data unless is_large
 */
#ifndef CLIENT_LOG_PART_H
#define CLIENT_LOG_PART_H

#include "core/base/bytes.h"
#include "core/base/error.h"

/* A position is the number of a part, from 0, and a place in it, from 1. */
enum { LOG_PLACE_BITS = 16, LOG_PLACE_END = 0xffff, LOG_HEADER_BYTES = 43 };
/* Positions stay below 2^63, for languages without unsigned numbers. */
#define LOG_PART_NUMBER_MAX (UINT64_C(1) << 46)

static inline uint64_t log_position(uint64_t part_number, unsigned place)
{
    return part_number << LOG_PLACE_BITS | place;
}

static inline uint64_t log_part_of(uint64_t position)
{
    return position >> LOG_PLACE_BITS;
}

struct log_header {
    uint64_t log_id; /* random, and not 0: a log that was deleted and begun again uses other keys */
    uint64_t number;
    uint64_t trimmed; /* position of the last record that was trimmed; place 0 if the part before it is lost */
    uint64_t swept;   /* the space is freed up to this position */
    bool is_full;     /* the entries never change again */
    uint16_t count;
};

struct log_entry {
    uint64_t id;
    uint32_t data_bytes;
    bool is_large; /* the data is in a register of its own */
    uint8_t tag_count;
    uint64_t tags[AREG_LOG_TAGS_MAX];
    const void *data; /* borrowed */
};

/** Zeroed: the head of a log without records. */
struct log_part {
    struct log_header header;
    struct slice entries; /* counted */
    uint32_t *offsets;    /* of each entry */
};

/** Whether the value begins like a part. */
bool log_part_has_magic(struct slice value);
/** References `value` if it is counted, else copies it. After AREG_EINVAL or AREG_ENOMEM the part is zeroed. */
enum areg_error log_part_init(struct log_part *part, struct slice value) MUST_USE;
void log_part_fini(struct log_part *part);
/** The position of the last entry. */
uint64_t log_part_last(const struct log_part *part);
/** The entry at a position of this part. */
struct log_entry log_part_entry(const struct log_part *part, uint64_t position);

void log_header_put(struct bytes_writer *writer, const struct log_header *header);
void log_entry_put(struct bytes_writer *writer, const struct log_entry *entry);
size_t log_entry_bytes(const struct log_entry *entry);
/** Tag 0 matches every entry. */
bool log_entry_matches(const struct log_entry *entry, uint64_t tag);

#endif
