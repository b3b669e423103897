/* The commands of areg-s3. */
#ifndef CLIENT_S3_COMMANDS_H
#define CLIENT_S3_COMMANDS_H

#include "client/cli/program.h"

extern const struct command command_serve;
extern const struct command command_user;

#endif
