/*
 * A survey finds the registers that a host lacks in one configuration. It lists them on a quorum of the members, page
 * by page, and looks each up in the host's own store. It is part of the mender (mender.c). If the code has handoffs,
 * it hears all members that are up, and also finds the handoffs that they no longer need.
 *
 * The first walk over the keys only counts, so that the figures are complete long before the repairs are. If it finds
 * anything, a second walk hands the registers out for repair.
 */
#ifndef SERVER_TASKS_SURVEY_H
#define SERVER_TASKS_SURVEY_H

#include "server/tasks/repair.h"

enum survey_state {
    SURVEY_OFF,
    SURVEY_DUE, /* the next page is to be listed */
    SURVEY_LISTING,
    SURVEY_READING,
    SURVEY_ENDED,
    SURVEY_FAILED,
};

/**
 * After a change or a power cut, all members survey all their shards at once, and clients would queue behind the
 * listings. So the surveys of a host take turns while they count, with a rest after each long page. All zero at first.
 */
struct survey_pace {
    uint64_t next_ns; /* no page is listed before this time */
    uint64_t rest_ns;
    unsigned turn; /* the number of rests so far */
};

/** All zero is SURVEY_OFF. */
struct survey {
    enum survey_state state;
    struct survey_pace *pace;
    bool is_counting;
    bool is_filling;                   /* a transfer fills the configuration, so no register counts as missing */
    uint64_t id;                       /* LISTING: of the engine's operation */
    uint64_t key_count;                /* looked up in both walks */
    uint64_t ahead_counts[LACK_COUNT]; /* counted, and not handed out yet */
    /* All slices are counted. */
    struct slice after;       /* the page begins after this key */
    struct slice first_after; /* the same, of the first page in which the count has found something */
    bool has_found;
    struct voters hollow; /* the positions of the hollow handoffs so far */
    bool awaits_repairs;  /* a member is up, and still needs a handoff of this host */
    bool awaits_members;  /* this host has a handoff that may be needed, such as for a member that has not answered */
    bool has_more;
    struct slice page_end;
    struct voters heard; /* the members that have sent a page */
    unsigned page_count;
    struct slice pages[1 + MEMBER_COUNT_MAX];    /* all keys, and then the members' own pages */
    struct voters senders[1 + MEMBER_COUNT_MAX]; /* of each page. Those equal to the merged one are not kept */
    struct bytes_reader readers[1 + MEMBER_COUNT_MAX];
};

/** `pace` must outlive the survey. */
void survey_begin(struct survey *survey, struct survey_pace *pace);
/** Make it SURVEY_OFF again. */
void survey_fini(struct survey *survey);

/** When the page that is DUE may be listed. */
uint64_t survey_due_ns(const struct survey *survey);
/** List that page. False: the engine has no room for that now. */
bool survey_submit(struct survey *survey, const struct post *post, struct client *client, uint64_t now_ns,
                   uint64_t patience_ns);
/** Take the outcome of that operation. */
void survey_done(struct survey *survey, const struct post *post, uint64_t now_ns, const struct client_done *done);
/**
 * READING: look up one register, or turn the page. Returns what the host seems to lack of the register, which is
 * nothing in the first walk. The key is lent until the next call.
 */
enum lack_kind survey_read(struct survey *survey, const struct post *post, struct store_txn *txn, struct slice *key);

#endif
