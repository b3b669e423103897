/*
 * The lineage of a value in a decided register: its version, and the versions that it was built on
 * (docs/internals/protocol.md, "The lineage"). A writer whose put was overtaken learns from it whether that put has
 * taken effect.
 *
 * It is encoded as a row of tags: the root, the horizon, then the latest version of each recent writer, ascending. The
 * last tag is the value's own version. Entries of plain configurations have an empty lineage.
 *
 * If the version has attributes, they follow, and then one byte with the number of tags. Attributes have an even
 * length, so an odd length marks such a lineage.
 */
#ifndef CORE_REGISTER_LINEAGE_H
#define CORE_REGISTER_LINEAGE_H

#include "core/base/buffer.h"
#include "core/limits.h"
#include "core/register/attributes.h"
#include "core/register/tag.h"

enum {
    LINEAGE_TAG_BYTES = 16,
    LINEAGE_TAG_COUNT_MAX = 2 + LINEAGE_WRITER_COUNT_MAX,
    LINEAGE_BYTES_MAX = LINEAGE_TAG_COUNT_MAX * LINEAGE_TAG_BYTES + ATTRIBUTES_BYTES_MAX + 1,
};

/** A copy of an encoded lineage. */
struct lineage {
    uint16_t bytes;
    uint8_t at[LINEAGE_BYTES_MAX];
};

/** Whether an entry with this tag can have this lineage. All other functions need a valid one. */
bool lineage_is_valid(struct slice lineage, struct tag tag);
/** The tag under which the value of an entry with this tag was first put. */
struct tag lineage_version(struct slice lineage, struct tag tag);
/** The tag that applications see: the version, unless the attributes name another. That one may be zero. */
struct tag lineage_visible_tag(struct slice lineage, struct tag tag);
struct attributes lineage_attributes(struct slice lineage);
static inline bool lineage_has_attributes(struct slice lineage)
{
    return lineage.bytes % 2 == 1;
}
/** The tag of the last value from before the pool was decided; zero: there was none. */
struct tag lineage_root(struct slice lineage);
/** The largest version that was dropped for lack of room, or a floor; zero: none. */
struct tag lineage_horizon(struct slice lineage);
/** The version whose `w` is this one; zero: none is listed. */
struct tag lineage_find(struct slice lineage, uint64_t w);

void lineage_set(struct lineage *lineage, struct slice encoded);
/** Borrowed from `lineage`. */
struct slice lineage_slice(const struct lineage *lineage);
/** The lineage of a value that comes from a plain configuration, where it has the tag `root`. */
void lineage_init_root(struct lineage *lineage, struct tag root);
/** The lineage of the first value of an empty register. Versions up to `horizon` may have been dropped. */
void lineage_init_first(struct lineage *lineage, struct tag horizon, struct tag version);
/** The lineage of a value that replaces a lost one. Any smaller version may have been dropped. */
void lineage_init_over_lost(struct lineage *lineage, struct tag version);
/** The lineage of a new value. `parent` is that of the value it replaces, whose version is smaller; empty: none. */
void lineage_init_child(struct lineage *lineage, struct slice parent, struct tag version);
/** Only the version and the attributes of `whole`, for a reader. It looks like the lineage over a lost value. */
void lineage_init_brief(struct lineage *lineage, struct slice whole);
/** Whether lineage_init_brief() may have made this one. */
bool lineage_may_be_brief(struct slice lineage);
/** How many handles it lists. */
unsigned lineage_writer_count(struct slice lineage);
/** Whether only writes of the handle that has made `lineage` lie between the value of `former` and its own. */
bool lineage_follows(struct slice lineage, struct slice former);
/** Give its attributes to a lineage that one of the functions above has just made. */
void lineage_add_attributes(struct lineage *lineage, const struct attributes *attributes);

#endif
