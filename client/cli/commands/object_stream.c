/*
 * Copies a file to an object, and back. The data stays in the library's buffers.
 */
#include "client/cli/commands/object.h"

#include "client/cli/commands/content.h"
#include "core/base/minmax.h"
#include "core/cli/table.h"
#include "core/os/clock.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    TICK_MS = 100, /* how often a wait looks at signals and draws the bar */
    BAR_PAUSE_NS = 200 * 1000 * 1000,
    BAR_COLUMNS = 20,
    PIPE_BYTES = 1 << 20,
    /* The files of /proc and /sys claim a size of up to a page, whatever they contain. */
    PAGE_BYTES_MAX = 64 << 10,
};

struct transfer {
    struct areg_client *client;
    struct areg_call *stream;
    uint64_t done_bytes;
    uint64_t total_bytes; /* UINT64_MAX: unknown */
    bool wants_bar;
    uint64_t begin_ns;
    uint64_t drawn_ns; /* 0: there is no bar yet */
    char why[CONTENT_WHY_BYTES];
};

static volatile sig_atomic_t caught_signal;

static void note_signal(int number)
{
    caught_signal = number;
}

/* ---------------------------------------------------------------- progress */

static void draw_bar(struct transfer *transfer)
{
    const uint64_t now_ns = clock_now_ns();
    if (!transfer->wants_bar || now_ns < u64_max(transfer->begin_ns, transfer->drawn_ns) + BAR_PAUSE_NS)
        return;
    transfer->drawn_ns = now_ns;
    char done[UNITS_TEXT_BYTES];
    char total[UNITS_TEXT_BYTES];
    char rate[UNITS_TEXT_BYTES];
    units_print_bytes(transfer->done_bytes, done);
    units_print_bytes((uint64_t)((double)transfer->done_bytes * 1e9 / (double)(now_ns - transfer->begin_ns)), rate);
    if (transfer->total_bytes == UINT64_MAX) {
        fprintf(stderr, "\r%s, %s/s\033[K", done, rate);
        return;
    }
    const uint64_t percent = 100 * transfer->done_bytes / u64_max(transfer->total_bytes, 1);
    char bar[BAR_COLUMNS + 1] = "";
    for (uint64_t i = 0; i < BAR_COLUMNS; i++)
        bar[i] = i < percent * BAR_COLUMNS / 100 ? '#' : '.';
    fprintf(stderr, "\r[%s] %" PRIu64 " %%, %s of %s, %s/s\033[K", bar, percent, done,
            units_print_bytes(transfer->total_bytes, total), rate);
}

static void hide_bar(const struct transfer *transfer)
{
    if (transfer->drawn_ns)
        fputs("\r\033[K", stderr);
}

/* The bar would mix with data on the terminal. A larger pipe saves system calls; other files refuse that. */
static void use_file(struct transfer *transfer, const struct call *call, int fd)
{
    transfer->wants_bar = !call->flags.quiet && stream_is_lively(stderr) && !isatty(fd);
    transfer->begin_ns = clock_now_ns();
    if (fcntl(fd, F_GETPIPE_SZ) < PIPE_BYTES)
        fcntl(fd, F_SETPIPE_SZ, PIPE_BYTES);
}

/* Wait until the call has paused or ended, unless `error`, that of beginning or resuming it, is set. */
static enum areg_error await(struct transfer *transfer, enum areg_error error)
{
    const struct areg_call *stream = transfer->stream;
    for (bool is_canceled = false; !error && stream->state == AREG_CALL_RUNNING;) {
        if (caught_signal && !is_canceled)
            is_canceled = areg_call_cancel(transfer->client, transfer->stream) == AREG_OK;
        error = areg_call_wait(transfer->client, transfer->stream, TICK_MS);
        error = error == AREG_EBUSY ? AREG_OK : error;
        draw_bar(transfer);
    }
    if (error || stream->error)
        snprintf(transfer->why, sizeof transfer->why, "%s", error ? areg_detail(transfer->client) : stream->detail);
    return error ? error : stream->error;
}

/* ---------------------------------------------------------------- put */

struct source {
    const char *name;
    int fd; /* -1: the data is `text` */
    const char *text;
};

static enum areg_error fail_source(struct transfer *transfer, const struct source *source)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
    snprintf(transfer->why, sizeof transfer->why, "%s: %s; nothing was changed", source->name, strerror(errno));
    return AREG_EIO;
}

static enum areg_error open_source(struct transfer *transfer, const char *word, struct source *source)
{
    struct stat status;
    if (word[0] == '@')
        *source = (struct source){word + 1, open(word + 1, O_RDONLY | O_CLOEXEC | O_NOCTTY), NULL};
    else
        *source = strcmp(word, "-") == 0 ? (struct source){"stdin", STDIN_FILENO, NULL} : (struct source){"", -1, word};
    if (source->text)
        return AREG_OK;
    if (source->fd < 0 || fstat(source->fd, &status) != 0)
        return fail_source(transfer, source);
    const off_t left_bytes = S_ISREG(status.st_mode) ? status.st_size - lseek(source->fd, 0, SEEK_CUR) : 0;
    if (transfer->total_bytes == UINT64_MAX && left_bytes > PAGE_BYTES_MAX)
        transfer->total_bytes = (uint64_t)left_bytes;
    return AREG_OK;
}

/* Like read(), but earlier pieces travel during the wait. EAGAIN: there is no data yet. */
static ssize_t fill_room(struct transfer *transfer, struct source *source)
{
    const struct areg_call *stream = transfer->stream;
    if (source->text) {
        const size_t bytes = strnlen(source->text, stream->room_bytes);
        memcpy(stream->room, source->text, bytes);
        source->text += bytes;
        return (ssize_t)bytes;
    }
    struct pollfd files[] = {{source->fd, POLLIN, 0}, {areg_fd(transfer->client), POLLIN, 0}};
    if (poll(files, 2, TICK_MS) < 0)
        return -1;
    if (files[1].revents)
        areg_run(transfer->client, AREG_NO_WAIT);
    errno = EAGAIN;
    return files[0].revents ? read(source->fd, stream->room, stream->room_bytes) : -1;
}

static enum areg_error write_stream(struct transfer *transfer, struct source *source)
{
    struct areg_client *client = transfer->client;
    struct areg_call *stream = transfer->stream;
    enum areg_error error = AREG_OK;
    while (!error && stream->state == AREG_CALL_PAUSED) {
        const ssize_t result = fill_room(transfer, source);
        if (caught_signal) /* It may also have ended the writer of the pipe. */
            return AREG_ECANCELED;
        if (result < 0 && errno != EAGAIN && errno != EINTR)
            return fail_source(transfer, source);
        /* A write without data still reports a piece that has failed. */
        const size_t bytes = result < 0 ? 0 : (size_t)result;
        transfer->done_bytes += bytes;
        draw_bar(transfer);
        error = await(transfer, result == 0 ? areg_call_commit(client, stream, NULL)
                                            : areg_call_write(client, stream, stream->room, bytes));
    }
    return error == AREG_EINVAL ? AREG_EIO : error; /* Data of a wrong size is no mistake in the command line. */
}

/* Unless it has ended. areg_close() would not wait long enough. */
static void abort_upload(const struct transfer *transfer)
{
    if (transfer->stream && areg_call_cancel(transfer->client, transfer->stream) == AREG_OK)
        while (transfer->stream->state == AREG_CALL_RUNNING)
            areg_run(transfer->client, TICK_MS);
}

enum exit_code cli_put_object(const struct call *call, struct areg_client *client, struct areg_call_request request,
                              const struct object_flags *flags, const char *word)
{
    struct transfer transfer = {.client = client, .total_bytes = flags->size_bytes};
    struct areg_object_options options;
    struct areg_id base;
    struct source source;
    enum exit_code code = cli_object_options(call, flags, &options, &base);
    if (code)
        return code;
    enum areg_error error = open_source(&transfer, word, &source);
    options.flags |= transfer.total_bytes != UINT64_MAX ? AREG_OBJECT_HAS_SIZE : 0;
    options.size_bytes = transfer.total_bytes;
    request.object = &options;
    use_file(&transfer, call, source.fd);
    cli_catch_signals(note_signal);
    error = error ? error : await(&transfer, areg_call_begin(client, &request, &transfer.stream));
    error = error ? error : write_stream(&transfer, &source);
    abort_upload(&transfer);
    hide_bar(&transfer);
    if (error == AREG_ECANCELED && caught_signal) {
        code = call_fail_error(call, error, "interrupted; nothing was changed");
        fflush(stdout);
        cli_end_by_signal(caught_signal);
    } else if (error) {
        code = cli_fail_object(call, error, transfer.why);
    } else if (!request.upload) {
        cli_print_object_id(call, transfer.stream->object);
    } else if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_uint(&json, "number", request.position);
        json_uint(&json, "bytes", transfer.done_bytes);
        json_end_document(&json);
    }
    areg_call_free(transfer.stream);
    if (source.fd > STDIN_FILENO)
        close(source.fd);
    return code;
}

/* ---------------------------------------------------------------- get */

struct range {
    uint64_t first;
    uint64_t end;
    uint64_t tail_bytes; /* if not 0, it gives `first` */
};

static bool parse_range(const char *text, struct range *range)
{
    char first[UNITS_TEXT_BYTES];
    uint64_t last = AREG_OBJECT_BYTES_MAX;
    const char *dash = strchr(text, '-');
    if (!dash || snprintf(first, sizeof first, "%.*s", (int)(dash - text), text) >= (int)sizeof first)
        return false;
    if (dash == text)
        return units_parse_bytes(dash + 1, &range->tail_bytes) == AREG_OK && range->tail_bytes > 0;
    if (units_parse_bytes(first, &range->first) != AREG_OK ||
        (dash[1] && (units_parse_bytes(dash + 1, &last) != AREG_OK || last < range->first)))
        return false;
    range->end = u64_min(last, AREG_OBJECT_BYTES_MAX) + 1;
    return true;
}

static enum areg_error read_stream(struct transfer *transfer, const struct call *call, const char *path, uint64_t first)
{
    struct areg_call *stream = transfer->stream;
    struct content_output output;
    enum areg_error error = content_output_open(&output, path, transfer->why);
    if (error)
        return error;
    use_file(transfer, call, output.fd);
    while (!error && transfer->done_bytes < transfer->total_bytes) {
        const uint64_t left_bytes = transfer->total_bytes - transfer->done_bytes;
        error = await(transfer, areg_call_read(transfer->client, stream, first + transfer->done_bytes, left_bytes));
        if (error)
            break;
        areg_run(transfer->client, AREG_NO_WAIT); /* Ask for the next pieces before the write blocks. */
        const struct areg_piece piece = {stream->data, u64_min(stream->data_bytes, left_bytes)};
        error = content_output_write(&output, &piece, 1, transfer->why);
        transfer->done_bytes += piece.piece_bytes;
        draw_bar(transfer);
    }
    error = content_output_close(&output, error, transfer->why);
    hide_bar(transfer);
    return error;
}

enum exit_code cli_get_object(const struct call *call, struct areg_client *client, struct object_get_flags flags)
{
    const char *path = flags.path ? flags.path : "-";
    struct range range = {.end = UINT64_MAX};
    struct areg_object_options options;
    struct areg_id base;
    if (flags.range && !parse_range(flags.range, &range))
        return call_fail_usage(call, "--range takes FIRST-LAST, FIRST- or -COUNT, such as 0-1023, not \"%s\"",
                               flags.range);
    if (call->flags.json && strcmp(path, "-") == 0)
        return call_fail_usage(call, "for an object, --json needs --output FILE; \"areg stat --json\" needs none");
    enum exit_code code = cli_object_options(call, &(struct object_flags){.base = flags.base}, &options, &base);
    if (code)
        return code;
    options.flags = AREG_OBJECT_HAS_SIZE;
    options.size_bytes = range.end;
    const struct areg_call_request request = {
        .kind = AREG_CALL_OBJECT_READ, .key = call->words[0], .key_bytes = strlen(call->words[0]), .object = &options};
    struct transfer transfer = {.client = client};
    enum areg_error error = await(&transfer, areg_call_begin(client, &request, &transfer.stream));
    const uint64_t bytes = error ? 0 : transfer.stream->object->bytes;
    if (range.tail_bytes > 0)
        range.first = bytes - u64_min(bytes, range.tail_bytes);
    if (!error && range.first > 0 && range.first >= bytes) {
        snprintf(transfer.why, sizeof transfer.why, "the range begins after the object's %" PRIu64 " bytes", bytes);
        error = AREG_EINVAL;
    }
    transfer.total_bytes = u64_min(range.end, bytes) - range.first;
    error = error ? error : read_stream(&transfer, call, path, range.first);
    if (error)
        code = cli_fail_object(call, error, transfer.why);
    else if (call->flags.json)
        cli_print_object_id(call, transfer.stream->object);
    areg_call_free(transfer.stream);
    return code;
}
