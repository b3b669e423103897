/* Shared code of the asking halves of the DAPs whose members keep a list of entries for each register. */
#ifndef CLIENT_DAP_LIST_H
#define CLIENT_DAP_LIST_H

#include "client/dap/ask.h"

static inline size_t candidate_fragment_bytes(const struct ask *ask, const struct candidate *candidate)
{
    return codec_fragment_bytes(candidate->value.entry.value_bytes, ask->config->code.k);
}

/** Fill in the usual request of the ask's kind. AREG_ENOMEM only. */
enum areg_error list_request(struct ask *ask, unsigned member_index, struct request *request) MUST_USE;
/** PUT_DATA: compute the value's fragment for this position, and its checksum, if they are not there. AREG_ENOMEM. */
enum areg_error list_make_fragment(struct ask *ask, unsigned position) MUST_USE;
/** Handle a reply of any kind except GET_DATA. */
void list_hear(struct ask *ask, unsigned member_index, const struct reply *reply);
/** GET_DATA: count a sound reply, after its entries have been noted. */
void list_count_data(struct ask *ask, unsigned member_index, const struct data_reply *data);
/** GET_DATA: whether the tags and sizes in a reply are valid. */
bool list_is_sound(const struct data_reply *data);
bool list_is_candidate_of(const struct candidate *candidate, const struct entry *entry);
/** Find or add the candidate of an entry. The pointer is valid until the next one is added. AREG_ENOMEM only. */
enum areg_error list_candidate_of(struct ask *ask, const struct entry *entry, struct candidate **found) MUST_USE;
/** A member has listed the candidate with this lineage, which may be the first whole one. */
void list_note_lineage(const struct ask *ask, struct candidate *candidate, unsigned member_index, struct slice lineage);
/** GET_DATA: whether a member's last request was for its own fragment of this tag. */
bool list_was_asked_for(const struct ask *ask, unsigned member_index, struct tag tag);
/** GET_DATA: call it at the end of a round, before resetting that. */
void list_count_round(struct ask *ask);
/** GET_DATA: no value can be decoded. Whether more rounds would not change that. */
bool list_is_hopeless(const struct ask *ask);
/** GET_DATA: fail with AREG_ECORRUPT. `floor` is then a tag that a value from elsewhere must reach. */
void list_fail_lost(struct ask *ask);
/** GET_DATA: the replies do not suffice. Set `again_ns`, once all members have answered or the rest are late. */
void list_plan_again(struct ask *ask, uint64_t now_ns);
/** The time at which a member's reply with a payload of this size is late. */
uint64_t list_payload_late_ns(const struct ask *ask, unsigned member_index, uint64_t payload_bytes);
/** Whether the payload that a member was asked for may still come in time. If so, wake up when it is late. */
bool list_awaits_payload(struct ask *ask, unsigned member_index, uint64_t payload_bytes, uint64_t now_ns);
/**
 * No member is left to ask: whether enough late payloads may still come over a slow link. A new round would queue more
 * copies behind them, and so make the next read even later. So each round waits as long as all earlier ones, and
 * while enough members are `delivering`.
 */
bool list_awaits_late(struct ask *ask, unsigned missing_count, uint64_t payload_bytes, uint64_t now_ns);
/** Whether `hedge_ns` has passed since `since_ns`. */
bool list_is_late(const struct ask *ask, uint64_t since_ns, uint64_t now_ns);
/**
 * GET_DATA without its second step [core/ablation.h]: find an entry's fragment in a payload that holds the fragments of
 * all entries. Empty if it is missing.
 */
struct slice list_fragment_of(struct code code, const struct reply *reply, const struct entry *entry);

#endif
