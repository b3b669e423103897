/* Counts the registers that a host lacks, and keeps some of their keys as examples. */
#include "core/base/bytes.h"
#include "server/tasks/task_status.h"

void lacks_add(struct lacks *lacks, enum lack_kind lack, struct slice key, uint64_t tag_sum)
{
    struct examples *examples = &lacks->examples;
    lacks->counts[lack]++;
    if (lack > examples->lack)
        *examples = (struct examples){.lack = lack};
    struct bytes_writer writer =
        bytes_writer_on(examples->keys + examples->used_bytes, sizeof examples->keys - examples->used_bytes);
    bytes_put_text(&writer, key.at, key.bytes);
    if (lack == LACK_DOUBT || lack < examples->lack || examples->count == EXAMPLE_COUNT_MAX || writer.failed)
        return;
    examples->used_bytes += writer.used_bytes;
    examples->tag_sum += tag_sum;
    examples->count++;
}

bool examples_next(const struct examples *examples, size_t *cursor, struct slice *key)
{
    struct bytes_reader reader = bytes_reader_on(examples->keys + *cursor, examples->used_bytes - *cursor);
    *key = bytes_get_text(&reader);
    *cursor = examples->used_bytes - reader.left_bytes;
    return !reader.failed;
}
