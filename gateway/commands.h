/* The commands of areg-gateway and areg-s3. */
#ifndef GATEWAY_COMMANDS_H
#define GATEWAY_COMMANDS_H

#include "client/cli/program.h"

extern const struct command command_serve;
extern const struct command command_user;
/* Of areg-s3. */
extern const struct command command_serve_s3;
extern const struct command command_file_user;

#endif
