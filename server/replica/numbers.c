#include "server/replica/numbers.h"

#include "core/base/check.h"

#include <string.h>

/* Names in the store. The first is written with every commit, and sorts next to the store's own counters. */
static const char LAST_NAME[] = "age";
static const char ENDS_NAME[] = "runs";
static const char HEARD_NAME[] = "heard";

enum { NUMBER_BYTES = 16, FLAG_URGENT = 1 };

static void put_number(struct bytes_writer *writer, struct commit_number number)
{
    bytes_put_u64(writer, number.run);
    bytes_put_u64(writer, number.count);
}

static struct commit_number get_number(struct bytes_reader *reader)
{
    struct commit_number number = {.run = bytes_get_u64(reader)};
    number.count = bytes_get_u64(reader);
    return number;
}

static void put_directory(struct bytes_writer *writer, const struct registration *of)
{
    bytes_put_text(writer, of->host.text, strlen(of->host.text));
    bytes_put_u64(writer, of->incarnation);
}

static struct registration get_directory(struct bytes_reader *reader)
{
    struct registration of = {0};
    bytes_get_string(reader, of.host.text, HOST_ID_BYTES_MAX);
    of.incarnation = bytes_get_u64(reader);
    reader->failed |= !name_is_valid(of.host.text, HOST_ID_BYTES_MAX);
    return of;
}

static struct slice written(const struct bytes_writer *writer)
{
    CHECK(!writer->failed);
    return slice_borrow(writer->at, writer->used_bytes);
}

/* A record that is not there reads as zeroes. */
static enum areg_error open_record(struct store_txn *txn, const char *name, struct bytes_reader *reader)
{
    static const uint8_t ZEROES[NUMBER_BYTES];
    struct slice record;
    const enum areg_error error = store_meta_get(txn, name, &record);
    *reader = error == AREG_OK ? bytes_reader_on(record.at, record.bytes) : bytes_reader_on(ZEROES, sizeof ZEROES);
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* ---------------------------------------------------------------- a host's own */

enum areg_error past_load(struct past *past, struct store_txn *txn)
{
    struct bytes_reader reader;
    enum areg_error error = open_record(txn, LAST_NAME, &reader);
    past->last = get_number(&reader);
    if (error != AREG_OK || reader.failed)
        return error ? error : AREG_ECORRUPT;
    error = open_record(txn, ENDS_NAME, &reader);
    past->unchecked_count = bytes_get_u64(&reader);
    past->end_count = bytes_get_u16(&reader);
    reader.failed |= past->end_count > PAST_RUN_COUNT_MAX;
    for (unsigned i = 0; i < past->end_count && !reader.failed; i++)
        past->ends[i] = get_number(&reader);
    return error == AREG_OK && reader.failed ? AREG_ECORRUPT : error;
}

bool past_has(const struct past *past, struct commit_number number)
{
    if (number.count <= past->unchecked_count)
        return true;
    for (unsigned i = 0; i < past->end_count; i++)
        if (past->ends[i].run == number.run)
            return number.count <= past->ends[i].count;
    return past->last.run == number.run && number.count <= past->last.count;
}

void past_advance(struct past *past, uint64_t run)
{
    if (past->last.run != run && past->last.count > past->unchecked_count) {
        if (past->end_count == PAST_RUN_COUNT_MAX) {
            past->unchecked_count = past->ends[0].count;
            memmove(past->ends, past->ends + 1, --past->end_count * sizeof past->ends[0]);
        }
        past->ends[past->end_count++] = past->last;
    }
    past->last = (struct commit_number){.run = run, .count = past->last.count + 1};
}

static enum areg_error put_last(struct store_txn *txn, struct commit_number last)
{
    uint8_t room[NUMBER_BYTES];
    struct bytes_writer writer = bytes_writer_on(room, sizeof room);
    put_number(&writer, last);
    return store_meta_put(txn, LAST_NAME, written(&writer));
}

static enum areg_error put_past(struct store_txn *txn, const struct past *past)
{
    uint8_t room[(PAST_RUN_COUNT_MAX + 1) * NUMBER_BYTES];
    struct bytes_writer writer = bytes_writer_on(room, sizeof room);
    bytes_put_u64(&writer, past->unchecked_count);
    bytes_put_u16(&writer, (uint16_t)past->end_count);
    for (unsigned i = 0; i < past->end_count; i++)
        put_number(&writer, past->ends[i]);
    const enum areg_error error = store_meta_put(txn, ENDS_NAME, written(&writer));
    return error ? error : put_last(txn, past->last);
}

enum areg_error past_put_next(const struct past *past, struct store_txn *txn, uint64_t run)
{
    if (past->last.run == run)
        return put_last(txn, (struct commit_number){.run = run, .count = past->last.count + 1});
    struct past next = *past;
    past_advance(&next, run);
    return put_past(txn, &next);
}

enum areg_error past_put_all(struct store_txn *txn, uint64_t count)
{
    return put_past(txn, &(struct past){.last.count = count, .unchecked_count = count});
}

/* ---------------------------------------------------------------- those of other hosts */

enum areg_error hearsay_load(struct hearsay *hearsay, struct store_txn *txn)
{
    struct bytes_reader reader;
    const enum areg_error error = open_record(txn, HEARD_NAME, &reader);
    hearsay->count = bytes_get_u16(&reader);
    reader.failed |= hearsay->count > HEARD_COUNT_MAX;
    for (unsigned i = 0; i < hearsay->count && !reader.failed; i++) {
        struct heard *heard = &hearsay->items[i];
        *heard = (struct heard){.of = get_directory(&reader)};
        heard->latest = get_number(&reader);
        heard->replaced = get_number(&reader);
        heard->stored_count = heard->latest.count;
    }
    return error == AREG_OK && reader.failed ? AREG_ECORRUPT : error;
}

enum areg_error hearsay_put(struct hearsay *hearsay, struct store_txn *txn, uint8_t *room)
{
    struct bytes_writer writer = bytes_writer_on(room, REPORT_BYTES_MAX);
    bytes_put_u16(&writer, (uint16_t)hearsay->count);
    for (struct heard *heard = hearsay->items; heard < hearsay->items + hearsay->count; heard++) {
        put_directory(&writer, &heard->of);
        put_number(&writer, heard->latest);
        put_number(&writer, heard->replaced);
        heard->storing_count = heard->latest.count;
    }
    return store_meta_put(txn, HEARD_NAME, written(&writer));
}

void hearsay_note_stored(struct hearsay *hearsay)
{
    for (unsigned i = 0; i < hearsay->count; i++)
        hearsay->items[i].stored_count = hearsay->items[i].storing_count;
}

struct heard *hearsay_find(struct hearsay *hearsay, const struct registration *of)
{
    for (struct heard *heard = hearsay->items; heard < hearsay->items + hearsay->count; heard++)
        if (heard->of.incarnation == of->incarnation && host_id_equal(&heard->of.host, &of->host))
            return heard;
    return NULL;
}

struct heard *hearsay_add(struct hearsay *hearsay, const struct registration *of)
{
    unsigned index = hearsay->count < HEARD_COUNT_MAX ? hearsay->count : 0;
    while (index < hearsay->count && hearsay->items[index].is_of_contact)
        index++;
    if (index == HEARD_COUNT_MAX)
        return NULL;
    hearsay->count += index == hearsay->count;
    hearsay->items[index] = (struct heard){.of = *of, .is_of_contact = true};
    return &hearsay->items[index];
}

bool heard_raise(struct heard *heard, struct commit_number number)
{
    if (number.count <= heard->latest.count)
        return false;
    if (number.run != heard->latest.run && number.run != GONE_RUN) {
        if (heard->replaced.count != 0)
            return false;
        heard->replaced = heard->latest;
        heard->shown_op = 0;
    }
    heard->latest = number;
    return true;
}

/* ---------------------------------------------------------------- reports */

/* Returns how many items it has written. */
static unsigned put_item(struct bytes_writer *writer, const struct report_item *item)
{
    if (item->number.count == 0)
        return 0;
    put_directory(writer, &item->of);
    put_number(writer, item->number);
    bytes_put_u64(writer, item->stored_count);
    return 1;
}

/* Numbers of third hosts in one report. They only add witnesses: each host tells its own number to all members. */
enum { OTHER_COUNT_MAX = 8 };

struct slice report_encode(const struct report_head *head, struct commit_number own, struct hearsay *hearsay,
                           const struct host_id *receiver, uint8_t *room)
{
    struct bytes_writer writer = bytes_writer_on(room, REPORT_BYTES_MAX);
    bytes_put_raw(&writer, head->cluster.bytes, sizeof head->cluster.bytes);
    put_directory(&writer, &head->sender);
    bytes_put_u8(&writer, head->is_urgent ? FLAG_URGENT : 0);
    struct bytes_writer count_writer = writer;
    bytes_put_u16(&writer, 0);
    unsigned count = put_item(&writer, &(struct report_item){.of = head->sender, .number = own});
    for (const struct heard *heard = hearsay->items; heard < hearsay->items + hearsay->count; heard++) {
        if (!host_id_equal(&heard->of.host, receiver))
            continue;
        count += put_item(&writer, &(struct report_item){.of = heard->of, .number = heard->replaced});
        count += put_item(&writer, &(struct report_item){heard->of, heard->latest, heard->stored_count});
    }
    for (unsigned i = 0, end = count + OTHER_COUNT_MAX; i < hearsay->count && count < end; i++) {
        hearsay->next_told = (hearsay->next_told + 1) % hearsay->count;
        const struct heard *heard = &hearsay->items[hearsay->next_told];
        if (heard->is_of_contact && !host_id_equal(&heard->of.host, receiver))
            count += put_item(&writer, &(struct report_item){heard->of, heard->latest, heard->stored_count});
    }
    bytes_put_u16(&count_writer, (uint16_t)count);
    return written(&writer);
}

bool report_open(struct report *report, struct slice encoded)
{
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    bytes_get_raw(&reader, report->head.cluster.bytes, sizeof report->head.cluster.bytes);
    report->head.sender = get_directory(&reader);
    report->head.is_urgent = bytes_get_u8(&reader) & FLAG_URGENT;
    report->left_count = bytes_get_u16(&reader);
    report->items = reader;
    struct report trial = *report;
    struct report_item item;
    while (report_next(&trial, &item))
        continue;
    return !trial.items.failed;
}

bool report_next(struct report *report, struct report_item *item)
{
    if (report->left_count == 0)
        return false;
    report->left_count--;
    item->of = get_directory(&report->items);
    item->number = get_number(&report->items);
    item->stored_count = bytes_get_u64(&report->items);
    report->items.failed |= item->number.count > COMMIT_COUNT_MAX;
    return !report->items.failed;
}
