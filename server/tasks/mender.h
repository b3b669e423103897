/* For files that still include this name. */
#ifndef SERVER_TASKS_MENDER_H
#define SERVER_TASKS_MENDER_H

#include "server/tasks/task_status.h"

#endif
