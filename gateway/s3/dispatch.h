/*
 * Takes a request from its head to its reply. All that the head can show is checked before the body is read, and all
 * of the body before the operation has any effect.
 */
#ifndef GATEWAY_S3_DISPATCH_H
#define GATEWAY_S3_DISPATCH_H

#include "gateway/s3/request.h"

/* The caller stores the errors of these in the request, and then skips the others. */
step_fn dispatch_head;
enum s3_error dispatch_body(struct request *request, struct slice input);
step_fn dispatch_run;

/** Make the reply of the request's error. False: out of memory. */
bool dispatch_refuse(struct request *request);
/** Abort what is unfinished, and give back all but the memory of the reply. */
void dispatch_release(struct request *request);

#endif
