/* Jobs on the map (client/map/job.h) for commands, which wait for them. Other operations of the handle go on. */
#ifndef CLIENT_LIB_MAP_JOBS_H
#define CLIENT_LIB_MAP_JOBS_H

#include "client/lib/handle.h"
#include "client/map/job.h"

/**
 * Run a job to its end. Its `context` is set here, and a `patience_ns` of 0 stands for the handle's timeout. Returns
 * the job's error, AREG_ENOMEM, or after areg_interrupt() AREG_ECANCELED. `*job` is NULL after those two; otherwise
 * read map_job_result(), and call map_job_destroy(job, NULL, 0).
 */
enum areg_error map_run(struct areg_client *client, const struct map_job_options *options,
                        struct map_job **job) MUST_USE;

#endif
