/*
 * Splits a line of a scenario into words and resolves names. On an error, the parsing functions record a message with
 * file and line, and return false.
 */
#ifndef SIM_SCENARIO_SCRIPT_WORDS_H
#define SIM_SCENARIO_SCRIPT_WORDS_H

#include "sim/scenario/script.h"

struct script_reader {
    struct script *script;
    const char *path;
    char *why;
    bool has_failed;
    unsigned line;
    unsigned choice; /* the value of the script's variable */
    char room[2 * SCRIPT_LINE_BYTES_MAX];
    unsigned word_count;
    unsigned at; /* index of the next word */
    /* A quoted word keeps its opening quote, but not its closing quote. */
    const char *words[SCRIPT_WORD_MAX];
};

/** Record an error for the current line; only the first is kept. Always returns false. */
bool script_complain(struct script_reader *reader, const char *format, ...) __attribute__((format(printf, 2, 3)));

/** Consume one of the NULL-terminated `candidates`. `what` names them in the error message. */
bool words_one_of(struct script_reader *reader, const char *what, const char *const *candidates, unsigned *which);
/** Record the error "unknown ... (did you mean ...?)". Always returns false. */
bool script_complain_unknown(struct script_reader *reader, const char *what, const char *word,
                             const char *const *candidates);

/** Split a line into words, drop its comment, and substitute the `for` variable. */
bool words_split(struct script_reader *reader, const char *line, size_t line_bytes);
/** Consume the next word; NULL at the end of the line. */
const char *words_next(struct script_reader *reader);
/** The next word; NULL at the end of the line. */
const char *words_peek(const struct script_reader *reader);
/** Consume the next word if it equals `word`. */
bool words_accept(struct script_reader *reader, const char *word);
/** The next word must be this one. */
bool words_require(struct script_reader *reader, const char *word);
/** Require the end of the line. */
bool words_end(struct script_reader *reader);
/** The optional word "decided" or "transactional" after a code. */
bool words_pool_kind(struct script_reader *reader, struct code code, enum pool_kind *kind);

/** Validate and copy a new, unused name: a letter followed by letters, digits, '-' or '_'. */
bool words_name(struct script_reader *reader, const char *word, char name[SCRIPT_NAME_BYTES]);
/** Parse a duration such as "500ms". */
bool words_duration(struct script_reader *reader, uint64_t *time_ns);
bool words_count(struct script_reader *reader, unsigned max, unsigned *count);
/** Parse a list of hosts: "s1 s3", "all", "first 3", or "the rest" if `may_be_rest`. */
bool words_hosts(struct script_reader *reader, bool may_be_rest, struct host_list *hosts);
/** The index of the client or reconfigurer, operation, or host with this name; -1 if there is none. */
int words_process(const struct script_reader *reader, const char *word);
int words_op(const struct script_reader *reader, const char *word);
int words_host(const struct script_reader *reader, const char *word);
/** Whether the word starts a list of hosts: "all", "first", or a name like "s1" (even of an unknown host). */
bool words_is_of_hosts(const char *word);
/** Parse the name of a register that an earlier step uses. */
bool words_key(struct script_reader *reader, unsigned *key);
/** Parse the name of an earlier operation. */
bool words_require_op(struct script_reader *reader, int *op);
/** Parse "c0" or the name of an earlier change. */
bool words_config(struct script_reader *reader, int *config);
/** Parse a reference to an earlier write of the register: its quoted value or its name. */
bool words_value(struct script_reader *reader, unsigned key, int *op);

/* ---------------------------------------------------------------- steps */

/** Parse a step whose first word, `word`, is already consumed (script_steps.c). */
bool script_parse_step(struct script_reader *reader, const char *word, struct step *step);
/** The rest of a line that begins with "expect" (script_expect.c). */
bool script_parse_expect(struct script_reader *reader, struct step *step);
/** Parse "w1 put-data in c1": the sender, the kind and the optional configuration of messages. */
bool script_parse_whose(struct script_reader *reader, struct message_pattern *messages);
/** Parse the rest of the line as a pattern, such as "w1 put-data to s1 s2" or "w1 put-data replies from all". */
bool script_parse_messages(struct script_reader *reader, enum leg leg_without_word, struct message_pattern *messages);

#endif
