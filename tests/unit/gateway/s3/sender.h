/* A client that signs requests, and hands them to a gateway without a socket. */
#ifndef TESTS_UNIT_GATEWAY_S3_SENDER_H
#define TESTS_UNIT_GATEWAY_S3_SENDER_H

#include "gateway/s3/request.h"

/** By their rights to the bucket "bucket". Each has those of the former ones. */
enum sender { STRANGER, OUTSIDER, READER, APPENDER, WRITER, OWNER };
/** A name is also its user's access key and secret key. */
extern const char *const NAMES[];

struct message {
    enum sender sender;
    const char *method;
    const char *target; /* its parameters are in order, and each has "="; the value of uploadId is added */
    const char *acl;
    const char *source;
    const char *body;
    const char *secret_key;  /* NULL: the right one */
    void (*meanwhile)(void); /* between its head and its body */
};

/** The test sets these two. */
extern struct gateway gateway;
extern char upload_id[2 * sizeof(struct areg_id) + 1];

/** To the last message. */
extern struct answer {
    const char *operation;
    unsigned status;
    bool is_trusted;  /* its connection counts as a user's */
    char detail[256]; /* of an error */
    char body[1024];
} reply;

/** A POST to "/bucket" gets a form as its body. */
enum s3_error send_message(struct message message);
#define SEND(...) send_message((struct message){.sender = __VA_ARGS__})

#endif
