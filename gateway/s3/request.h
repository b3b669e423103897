/*
 * One request, and what all operations do with it. It lives on the thread of its connection.
 */
#ifndef GATEWAY_S3_REQUEST_H
#define GATEWAY_S3_REQUEST_H

#include "gateway/gateway.h"
#include "gateway/s3/protocol/conditions.h"
#include "gateway/s3/protocol/payload.h"
#include "gateway/s3/protocol/plant.h"
#include "gateway/s3/protocol/xml.h"
#include "gateway/s3/stored.h"
#include "gateway/spool.h"

#define PUT_BYTES_MAX (UINT64_C(5) << 30)
/** For memory, and for a turn among the writers of a key. Clients give up after 60 s. */
#define WAIT_NS_MAX UINT64_C(30000000000)

enum {
    SMALL_BYTES_MAX = 256 << 10, /* such a body is kept whole, so that a slow client holds no handle */
    WORK_BYTES = 1 << 20,        /* a handle, and the copies of a small object */
    LISTING_BYTES = 8 << 20,     /* a handle, and pages of many shards */
    PIECE_BYTES = 4 << 20,
    WINDOW_COUNT = 2, /* the pieces that a stream has under way; clients run several streams */
    PAGE_COUNT_MAX = 1000,
};

struct request;
typedef enum s3_error step_fn(struct request *request);

struct reply {
    unsigned status;
    struct draft headers; /* names and values, each with a NUL */
    struct draft body;
    /* In place of `body`: `bytes` (or LENGTH_UNKNOWN) from `produce`. `*bytes` is the room, and then the result. */
    enum s3_error (*produce)(struct request *request, char *to, size_t *bytes);
    uint64_t bytes;
    uint64_t sent_bytes;
};

/** An object that is open for reading. */
struct source {
    struct areg_call *call;
    const struct areg_object_info *info;
    struct s3_label label;
    size_t part_count;       /* that clients see: none after a copy to itself */
    struct slice shown_tags; /* empty unless the request may read them */
    char etag[ETAG_TEXT_BYTES];
    struct range left;
    struct slice fetched; /* the first bytes of `left` */
};

/** An object or a part that is open for writing. */
struct writer {
    struct areg_call *call;
    size_t filled_bytes; /* of the call's room, and not given to it yet */
};

/** See operations/copy.c. */
struct copy {
    enum { COPY_WRITES, COPY_HASHES, COPY_SAMPLES } mode; /* how the source's data is used */
    enum algorithm algorithm;                             /* that the request names */
    uint64_t conflict_ns;                                 /* for request_back_off() */
};

/** See transfer.h. */
struct transfer {
    uint64_t object_bytes; /* at most; 0: the request moves no large object from or to its client */
    size_t moved_bytes;    /* since transfer_note_moved() has last moved pieces */
    bool lacks_spool;
    struct spool spool;
};

struct request {
    struct gateway *gateway;
    struct connection *connection;
    uint64_t begin_ns;
    uint64_t checked_ns; /* by access_check_transfer() */
    struct head head;
    const struct operation *operation; /* NULL: it is not known */
    struct signature signature;
    struct user user;                   /* without a name if it has no signature, and there is no user "anonymous" */
    bool only_appends;                  /* it may replace no object, and use only the user's own uploads */
    struct bucket bucket;               /* as it was first read; its id is 0 before */
    char name[AREG_NAME_BYTES_MAX + 1]; /* BUCKET/KEY */
    char id[17];
    enum s3_error error;
    char detail[256];
    uint64_t failed_ns;

    struct payload payload;
    struct digests digests;
    struct draft body; /* unless it is a stream */
    struct post *post; /* of a form upload */
    struct metadata metadata;
    const char *acl; /* that it asks for its object; or NULL */
    bool asks_for_encryption;
    bool is_public;                    /* its object gets the ACL public-read */
    struct areg_object_info committed; /* only the id, size and time of that object */

    struct areg_client *client;
    struct loan loan;          /* of that handle */
    bool wants_other_hub;      /* see request_choose_hub() */
    struct reservation lacked; /* see request_reserve() */
    struct writer writer;
    struct source source;
    struct copy copy;
    struct transfer transfer;
    struct reply reply;
};

/** Add a detail to the error's message; returns `error`. */
enum s3_error request_fail(struct request *request, enum s3_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/** Translate the outcome of the handle's last blocking call. */
enum s3_error request_outcome(struct request *request, enum areg_error error);
/** Wait for a call, unless beginning or resuming it has failed with `error`. Returns its outcome. */
enum areg_error request_await(struct request *request, enum areg_error error, struct areg_call *call);
/** End a call of any state, and free it. NULL is allowed. */
void request_close_call(struct request *request, struct areg_call *call);
/** Translate that outcome. `call` may be NULL. */
enum s3_error request_call_outcome(struct request *request, enum areg_error error, const struct areg_call *call);
/** Pause for a random time after a conflict. `*since_ns` is 0 at first. An error ends the retries. */
enum s3_error request_back_off(struct request *request, uint64_t *since_ns);

/**
 * Reserve memory whose amount only the cluster could tell. If that needs a wait, it fails: the operation returns the
 * error, and is run again with the memory. So call it before any write.
 */
enum s3_error request_reserve(struct request *request, struct reservation wanted);
/**
 * The request turns out to move this many bytes. If they are many, and its hub is much busier than another, this fails
 * like request_reserve(), and the request is run again on that hub.
 */
enum s3_error request_choose_hub(struct request *request, uint64_t bytes);
/** Wait for memory. It must hold none except SHARE_BUFFER. */
enum s3_error request_await_memory(struct request *request, struct reservation wanted);

/** Parse `field.value`; if that is NULL, `*number` stays. */
enum s3_error request_number(struct request *request, struct field field, uint64_t *number);
/** The same for a parameter. */
enum s3_error request_parameter(struct request *request, const char *name, uint64_t *number);
/** The parameter partNumber, or 0. */
enum s3_error request_part_number(struct request *request, uint32_t *number);
/** The parameter uploadId. */
enum s3_error request_upload(const struct request *request, struct areg_upload *upload);
enum s3_error name_join(char name[AREG_NAME_BYTES_MAX + 1], const char *bucket, const char *key);

void reply_header(struct request *request, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/** Begin the reply's document with this text. Returns the body. */
FILE *reply_xml(struct request *request, const char *opening);
/** Print the URL of the request's object. It needs no escapes in XML or in a header. */
void reply_print_url(const struct request *request, FILE *to);
/** Print the elements Code and Message. */
void reply_print_error(const struct request *request, enum s3_error error);
/** Print the whole element Error. */
void reply_print_failure(const struct request *request);

#endif
