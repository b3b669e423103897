/* The commands of areg-s3. */
#ifndef GATEWAY_COMMANDS_H
#define GATEWAY_COMMANDS_H

#include "client/cli/program.h"

extern const struct command command_serve;
extern const struct command command_user;

#endif
