/*
 * Fixed answers about features that the gateway lacks. Clients ask for them before a copy, or to show a bucket.
 */
#include "gateway/s3/operations/operations.h"
#include "gateway/s3/source.h"

#define ENCRYPTION_RULE                                                                                                \
    "<Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>"                                    \
    "</ApplyServerSideEncryptionByDefault></Rule>"
#define DOCUMENT(root, content) XML_ROOT(root) content "</" root ">"

static const struct answer {
    const char *selector;
    enum s3_error error;
    const char *document;
} ANSWERS[] = {
    {"accelerate", S3_OK, DOCUMENT("AccelerateConfiguration", "")},
    {"encryption", S3_NO_ENCRYPTION, DOCUMENT("ServerSideEncryptionConfiguration", ENCRYPTION_RULE)},
    {"logging", S3_OK, DOCUMENT("BucketLoggingStatus", "")},
    {"notification", S3_OK, DOCUMENT("NotificationConfiguration", "")},
    {"object-lock", S3_NO_LOCK, NULL},
    {"publicAccessBlock", S3_NO_ACCESS_BLOCK, NULL},
    {"replication", S3_NO_REPLICATION, NULL},
    {"requestPayment", S3_OK, DOCUMENT("RequestPaymentConfiguration", "<Payer>BucketOwner</Payer>")},
    {"versioning", S3_OK, DOCUMENT("VersioningConfiguration", "")},
    {"website", S3_NO_WEBSITE, NULL},
};

enum s3_error get_fixed(struct request *request)
{
    const struct answer *answer = ANSWERS;
    while (!text_is(answer->selector, request->operation->selector))
        CHECK(++answer < ANSWERS + sizeof ANSWERS / sizeof *ANSWERS);
    if (answer->error && !(answer->error == S3_NO_ENCRYPTION && request->gateway->is_encrypted))
        return answer->error;
    reply_xml(request, answer->document);
    return S3_OK;
}

/* In S3, too, objects stay encrypted after DeleteBucketEncryption. */
enum s3_error delete_fixed(struct request *request)
{
    request->reply.status = 204;
    return S3_OK;
}

enum s3_error get_retention(struct request *request)
{
    const enum s3_error error = source_open(request, request->head.bucket, request->head.key, ACTION_GET);
    return error ? error : S3_NO_RETENTION;
}
