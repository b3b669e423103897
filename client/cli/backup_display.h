/*
 * Shows the progress, the problems and the outcome of an export or an import, and ends it at a signal.
 */
#ifndef CLIENT_CLI_BACKUP_DISPLAY_H
#define CLIENT_CLI_BACKUP_DISPLAY_H

#include "client/cli/program.h"
#include "core/register/key.h"
#include "core/text/json_writer.h"

enum { BACKUP_SUMMARY_BYTES = 1024 + KEY_TEXT_BYTES };

struct backup_display {
    struct call *call;
    const char *file; /* its name in messages */
    bool is_terminal;
    bool has_open_line;      /* of progress, on the terminal */
    struct json_writer json; /* with --json: inside the array of problems */
    uint64_t begin_ns;
    uint64_t progress_ns; /* when the next line of progress is due */
};

/** `client` may be NULL. With --json, this begins the document. */
struct backup_display backup_display_begin(struct call *call, struct areg_client *client, const char *file);
/** The callbacks of the options; `arg` is the display. */
bool backup_display_progress(const struct areg_backup_report *report, void *arg);
void backup_display_problem(const struct areg_problem *problem, void *arg);
/** With --json, the document then has all but the member "error", and stays open. */
void backup_display_end(struct backup_display *display, const struct areg_backup_report *report, enum areg_error error);
/** If a signal has canceled the call, end the process by that signal, as a shell expects it after Ctrl-C. */
void backup_display_pass_signal(enum areg_error error);

/** The counts, and which export it is. Returns `line`. */
const char *backup_summary(const struct areg_backup_report *report, char line[BACKUP_SUMMARY_BYTES]);
/** Whether the call has gone through the whole file, with or without problems. */
bool backup_has_reached_end(const struct areg_backup_report *report, enum areg_error error);
/** A sentence to append to the message of this error; "" if the same command cannot continue after it. */
const char *backup_how_to_continue(enum areg_error error);

#endif
