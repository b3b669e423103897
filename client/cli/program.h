/*
 * The code that all programs with commands share: --help, parsing, messages and errors, and finding the cluster. A
 * program provides a table of commands, and the flags common to them. A command provides its own flags and run().
 *
 * Results go to stdout, messages to stderr. With --json there is one document on stdout, also when a command fails.
 * A command that a message suggests gets the seeds, settings and pool of the running command (hint.h).
 */
#ifndef CLIENT_CLI_PROGRAM_H
#define CLIENT_CLI_PROGRAM_H

#include "client/cli/hint.h"
#include "core/base/exit_code.h"
#include "core/cli/command_line.h"

#include <areg.h>

#include <stdarg.h>

struct call;

/** One command and its page of help. */
struct command {
    const char *name;
    const char *synopsis; /* "put [FLAG...] KEY [VALUE|@FILE|-]" */
    const char *summary;  /* for the list of commands */
    const char *text;     /* the description, already wrapped */
    const char *examples; /* one on each line */
    unsigned word_count_min;
    unsigned word_count_max;
    bool takes_rest;     /* arguments after "--" are in `rest`, not among the words */
    bool is_write;       /* the command writes a register */
    bool lacks_json;     /* it does not take --json */
    bool lacks_pool;     /* it does not take the program's --pool */
    uint64_t timeout_ms; /* default of --timeout; 0: the library's default, or none */
    enum exit_code (*run)(struct call *call);
    const char *variable_prefix; /* of the variables that stand for the command's own flags; NULL: there are none */
};

struct program {
    const char *name;            /* "areg-reconfig" */
    const char *help_begin;      /* the help text before the list of commands */
    const char *help_end;        /* the help text after that list */
    const char *timeout_help;    /* help for --timeout, without its default */
    const char *timeout_default; /* shown for commands whose `timeout_ms` is 0 */
    const char *verbose_help;    /* help for --verbose */
    bool has_cluster_flags;      /* all of its commands take --seeds, --config and --secret */
    bool has_pool_flag;          /* and --pool, for areg_use_pool() */
    bool names_errors;           /* its JSON documents name errors like "AREG_EUNAVAIL", not "unavailable" */
    void (*check_words)(const struct call *call, struct areg_client *client); /* by call_open(); may be NULL */
    const struct command *const *commands;                                    /* ends with a NULL */
    const char *const *unsupported_commands; /* reserved names, refused as "not supported"; ends with a NULL */
};

/** Flags of every program. */
struct common_flags {
    const char *seeds;
    const char *config;
    const char *secret;
    const char *pool;
    uint64_t timeout_ms;
    bool is_timeout_given; /* else `timeout_ms` is the command's default */
    uint64_t hub_count;    /* only commands with HUBS_FLAG() set it */
    /* A command may set these two before call_open(). */
    const char *values;    /* a file of value keys, in place of that of the settings */
    uint32_t inflight_max; /* 0: the library's default */
    bool json;
    bool quiet;
    bool verbose;
    bool version;
    bool help;
};

/** For commands that move large values. call_open() passes it to areg_hubs_set(). */
#define HUBS_FLAG(call)                                                                                                \
    {"hubs",     0,                                                                                                    \
     FLAG_COUNT, &(call)->flags.hub_count,                                                                             \
     "COUNT",    "move large objects and values on up to COUNT cores (default: 1)",                                    \
     1,          AREG_HUB_COUNT_MAX}

/** One run of one command. main() fills in the first three fields. */
struct call {
    const struct program *program;
    const struct flag *program_flags; /* flags that all commands of this program take; may be NULL */
    void *own;                        /* state that the program passes to its commands */
    const struct command *command;    /* NULL until the command is identified */
    int argc;                         /* the command line, without the names of program and command */
    char **argv;
    uint64_t begin_ns;
    struct hint_flags *hint;   /* the flags for suggested commands */
    struct common_flags flags; /* call_parse() sets this field and the following ones */
    unsigned word_count;
    const char *const *words;
    char *const *rest; /* ends with a NULL; NULL: there was no "--", or the command does not take it */
};

/** All of main(): find the command among the flags, run it, and make sure that its output was written. */
int program_main(struct call *call, int argc, char **argv);
/** Run the rest of the command line as a program, of which `group` has the name, the help and the commands. */
enum exit_code call_run_group(struct call *call, const struct program *group);
/** Print one line on stderr, with control characters escaped: "areg: put: ..."; without a command, "areg: ...". */
void program_talk(const char *program_name, const struct command *command, const char *format, va_list arguments);

/**
 * Parse the command line, and print --help and --version. False: exit with `*code`; the help or an error was printed.
 *
 * @flags  The command's own flags, which end with one without a name; NULL: it has none.
 */
bool call_parse(struct call *call, const struct flag *flags, enum exit_code *code);

/** Print a message on stderr, unless --quiet was given. */
void call_say(const struct call *call, const char *format, ...) __attribute__((format(printf, 2, 3)));
/** Print a message on stderr, also with --quiet. */
void call_warn(const struct call *call, const char *format, ...) __attribute__((format(printf, 2, 3)));
/** Print an error on stderr, also with --quiet; with --json also a document on stdout. Returns `code`. */
enum exit_code call_fail(const struct call *call, enum exit_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/** Like call_fail(), with the exit code that belongs to `error`. */
enum exit_code call_fail_error(const struct call *call, enum areg_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/** Print what is wrong with the command line. Returns EXIT_CODE_USAGE. */
enum exit_code call_fail_usage(const struct call *call, const char *format, ...) __attribute__((format(printf, 2, 3)));

/** Like fprintf(), for results that suggest commands. The functions above complete their commands, too. */
void call_print(const struct call *call, FILE *to, const char *format, ...) __attribute__((format(printf, 3, 4)));
/** A copy of `text` with its commands completed, for JSON; the caller frees it. NULL: out of memory. */
char *call_complete(const struct call *call, const char *text);

/** Whether --seeds, --config or AREG_SEEDS is given. */
bool call_names_cluster(const struct call *call);
/** Open a handle on the cluster that the flags name. False: exit with `*code`; the error was printed. */
bool call_open(const struct call *call, struct areg_client **client, enum exit_code *code);

#endif
