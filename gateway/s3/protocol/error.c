#include "gateway/s3/protocol/error.h"

struct s3_error_row s3_error_row(enum s3_error error)
{
#define ROW(name, status, code, message) {status, code, message},
    static const struct s3_error_row rows[] = {{200, "OK", ""}, S3_ERRORS(ROW)};
    return rows[error];
}
