#include "server/replica/amendment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NAMED_COUNT_MAX = 8 };

static enum areg_error merge_known(struct allow_list **merged, const struct allow_list *list,
                                   const struct allow_list *other)
{
    struct allow_record *records = calloc(other->record_count + 1, sizeof *records);
    if (!records)
        return AREG_ENOMEM;
    unsigned record_count = 0;
    for (unsigned i = 0; i < other->record_count; i++)
        if (allow_find(list, &other->records[i].key))
            records[record_count++] = other->records[i];
    struct allow_list *known = NULL;
    enum areg_error error = allow_create(&known, records, record_count, other->closing);
    free(records);
    if (error == AREG_OK)
        error = allow_merge(merged, list, known);
    allow_unref(known);
    return error;
}

enum areg_error amendment_merge(struct allow_list **merged, const struct allow_list *list,
                                const struct allow_list *other, bool *is_partial)
{
    const enum areg_error error = allow_merge(merged, list, other);
    *is_partial = error == AREG_ETOOBIG;
    return *is_partial ? merge_known(merged, list, other) : error;
}

/** NULL: nothing that matters has changed. */
static const char *verb_of(const struct allow_record *before, const struct allow_record *after)
{
    if (after->is_removed)
        return before && before->is_removed ? NULL : "removed";
    if (!before || before->is_removed)
        return "added";
    return grant_equal(&before->grant, &after->grant) && strcmp(before->name, after->name) == 0 ? NULL : "changed";
}

bool amendment_print(const struct allow_list *before, const struct allow_list *after, char text[AMENDMENT_TEXT_BYTES])
{
    unsigned count = 0;
    size_t used_bytes = 0;
    text[0] = 0;
    for (unsigned i = 0; i < after->record_count; i++) {
        const struct allow_record *record = &after->records[i];
        const char *verb = verb_of(allow_find(before, &record->key), record);
        char key[PUBLIC_KEY_TEXT_BYTES];
        if (verb && ++count <= NAMED_COUNT_MAX)
            used_bytes += (size_t)snprintf(text + used_bytes, AMENDMENT_TEXT_BYTES - used_bytes,
                                           "%s%s (%s, key %.8s) %s", count > 1 ? ", " : "", record->name,
                                           role_name(record->grant.role), public_key_print(&record->key, key), verb);
    }
    if (count > NAMED_COUNT_MAX)
        snprintf(text + used_bytes, AMENDMENT_TEXT_BYTES - used_bytes, ", and %u more", count - NAMED_COUNT_MAX);
    return count > 0;
}
