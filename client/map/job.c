#include "client/map/job.h"

struct map_job {
    bool is_over;
    struct map_result result;
};

const struct map_result *map_job_result(const struct map_job *job)
{
    return job->is_over ? &job->result : NULL;
}
