/*
 * The fields of replies that travel in another form than their own, because earlier releases would drop or misread the
 * reply. Hosts serve the clients of every release, so these forms stay.
 */
#ifndef NET_WIRE_DISGUISE_H
#define NET_WIRE_DISGUISE_H

#include "net/wire/body.h"

/**
 * The status in the head. Releases before 0.2.0 drop a reply with a status after UNSUPPORTED. So such a status travels
 * as INVALID, and then in `disguised_status`. HELD travels as BUSY, so that releases before 0.3.0 ask again soon, and
 * then in `disguised_held`.
 */
enum reply_status disguise_status(enum reply_status status);
extern const struct body_codec disguised_status;
extern const struct body_codec disguised_held;

/**
 * Releases before 0.2.0 would blame the host's id for OLD_MAP. They get VERSION, so that their admin upgrades. Other
 * replies stay as they are.
 */
void disguise_old_map(const struct request *request, const struct host_id *host, uint64_t incarnation,
                      struct reply *reply);

/**
 * Release 0.2.0 knows `hello.is_outvoted` only as a further state of the fence, in the place of FENCE_NONE. With other
 * states, it needs the field `disguised_outvoted`.
 */
extern const struct body_codec disguised_fence;
extern const struct body_codec disguised_outvoted;

/**
 * Releases before 0.2.0 drop a reply with an accepted ballot and no descriptor. So `disguised_accepted` is zero after
 * an empty vote, whose ballot travels in `disguised_empty_vote`.
 */
extern const struct body_codec disguised_accepted;
extern const struct body_codec disguised_empty_vote;

static inline bool consensus_is_empty_vote(const struct consensus_reply *consensus)
{
    return consensus->can_vote_empty && consensus->descriptor.bytes == 0;
}

struct stand_in {
    enum reply_status status;
    struct link next; /* its descriptor is in `room` */
    uint8_t room[CONFIG_ENCODED_BYTES_MAX];
};

/**
 * A hint or a refusal may name a configuration that release 0.2.0 cannot decode. Then a verdict for that release comes
 * first, and it skips the rest. A hint gives it another configuration, so that it asks the members. Their refusal is
 * UNSUPPORTED, which it reports as a version error. False: this reply needs no such verdict.
 */
bool disguise_stand_in(const struct reply *reply, struct stand_in *stand_in);
/** Whether further fields after this verdict are the real one. */
bool disguise_may_be_stand_in(uint64_t kind, enum reply_status status);

#endif
