#include "core/cli/syntax.h"

#include <ctype.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

static bool refuse(struct syntax *syntax, const char *problem)
{
    syntax->problem = problem;
    return false;
}

/* Refuse the next character. If it may be invisible, report that instead of `problem`. */
static bool refuse_next(struct syntax *syntax, const char *problem)
{
    const unsigned char next = (unsigned char)*syntax->at;
    if (next >= 0x80)
        problem = "only ASCII is allowed outside of quotes and comments; put texts in double quotes";
    else if (next && iscntrl(next) && !isspace(next))
        problem = "this line has a control character, perhaps a terminal's colour code: remove it";
    return refuse(syntax, problem);
}

static bool is_in_list(const struct syntax *syntax)
{
    return syntax->closers[syntax->depth] == ']' || syntax->closers[syntax->depth] == ')';
}

/* The length of the one of `words` that `at` begins with, or 0. `words` ends with a NULL. */
static size_t match(const char *at, const char *const *words)
{
    for (; *words; words++)
        if (strncmp(at, *words, strlen(*words)) == 0)
            return strlen(*words);
    return 0;
}

/* ---------------------------------------------------------------- spaces and comments */

static const char *skip_spaces(const char *at)
{
    static const char *const spaces[] = {" ",        "\t",           "\r",           "\f", "\xef\xbb\xbf",
                                         "\xc2\xa0", "\xe2\x80\xaf", "\xe2\x80\x89", NULL};
    for (size_t bytes; (bytes = match(at, spaces)) > 0;)
        at += bytes;
    return at;
}

/* Skip spaces, line ends and comments. Stops at a comment that is never closed. */
static const char *skip_blanks(const char *at)
{
    for (;;) {
        at = skip_spaces(at);
        if (*at == '\n')
            at++;
        else if (*at == '#' || strncmp(at, "//", 2) == 0)
            at += strcspn(at, "\r\n"); /* a file may mix old Mac line ends with others */
        else if (strncmp(at, "/*", 2) == 0 && strstr(at + 2, "*/"))
            at = strstr(at + 2, "*/") + 2;
        else
            return at;
    }
}

/* Move on to `end`, and write only the line ends. */
static void advance(struct syntax *syntax, const char *end)
{
    for (; syntax->at < end; syntax->at++) {
        syntax->line += *syntax->at == '\n';
        if (*syntax->at == '\n' && syntax->file_depth == 1)
            fputc('\n', syntax->to);
    }
}

static bool is_sign_next(const char *at)
{
    at = skip_blanks(at);
    return *at == '=' || *at == ':';
}

/* ---------------------------------------------------------------- texts in quotes */

/* Editors turn some quotes of a text into typographic ones, and leave others. So any quote of its kind ends it. */
static const char *const DOUBLE_QUOTES[] = {"\"", "“", "”", "„", "«", "»", NULL};
static const char *const SINGLE_QUOTES[] = {"'", "‘", "’", "‚", NULL};

static size_t quote_bytes(const char *at)
{
    return match(at, DOUBLE_QUOTES) + match(at, SINGLE_QUOTES);
}

static bool put_quoted(struct syntax *syntax)
{
    static const char *const straight[] = {"\"", NULL};
    const bool is_straight = *syntax->at == '"';
    const char *const *ends = is_straight ? straight : match(syntax->at, SINGLE_QUOTES) ? SINGLE_QUOTES : DOUBLE_QUOTES;
    const char *at = syntax->at + quote_bytes(syntax->at);
    bool has_lines = false;
    fputc('"', syntax->to);
    for (; *at && !match(at, ends); at++) {
        const bool is_escaped = *at == '\\' && (at[1] == '\\' || at[1] == '"' || match(at + 1, ends));
        at += is_escaped;
        if (*at == '"' || (*at == '\\' && (is_escaped || at[1] == '\n')))
            fputc('\\', syntax->to);
        if (*at == '\n')
            fputs("\\n", syntax->to);
        else
            fputc(*at, syntax->to);
        has_lines |= *at == '\n';
    }
    fputc('"', syntax->to);
    /* Without its own closing quote, a text runs on to the opening quote of the next one. */
    const char *end = at + match(at, ends);
    if (!*at || (has_lines && (!is_straight || (skip_blanks(end) == end && !strchr(";,)]}\"", *end)))))
        return refuse(syntax, "syntax error: the closing quote is missing; write \"text\", with straight quotes");
    advance(syntax, end);
    return true;
}

/*
 * libconfig joins texts that follow each other, so that a long one can be split. Where several texts are allowed (in a
 * list, and as the `prefix` of an allow file), the writer has more likely forgotten a comma.
 */
static bool put_texts(struct syntax *syntax)
{
    const bool may_join = *syntax->at == '"' && !is_in_list(syntax) && !syntax->is_prefix;
    while (put_quoted(syntax)) {
        const char *next = skip_blanks(syntax->at);
        if (!quote_bytes(next))
            return true;
        if (!may_join || *next != '"')
            return refuse(syntax, "two texts have no comma between them: write [ \"a\", \"b\" ], or one text \"ab\"");
        advance(syntax, next);
    }
    return false;
}

/* ---------------------------------------------------------------- values without quotes */

static const char *const MICROSECONDS[] = {"\xc2\xb5s", "\xce\xbcs", NULL};

/* The end of the word at `begin`. It includes the brackets of tcp://[::1]:7600, and the comma of rs:5,3. */
static const char *find_word_end(const struct syntax *syntax, const char *begin)
{
    const char *name_end = begin + strspn(begin, LETTERS);
    const bool is_code = name_end[0] == ':' && isdigit((unsigned char)name_end[1]);
    for (const char *at = begin;; at++) {
        if (strncmp(at, "://", 3) == 0) {
            const char *bracket = at[3] == '[' ? at + 4 + strspn(at + 4, LETTERS DIGITS ":.%") : NULL;
            at = bracket && *bracket == ']' ? bracket : at + 2;
            continue;
        }
        if (match(at, MICROSECONDS)) {
            at += match(at, MICROSECONDS) - 1;
            continue;
        }
        const bool is_inner_comma = *at == ',' && isdigit((unsigned char)at[1]) && (is_code || !is_in_list(syntax));
        if (skip_blanks(at) != at || !*at || !(strchr(LETTERS DIGITS "+-_./:~%@", *at) || is_inner_comma))
            return at;
    }
}

/* libconfig reads 010 as ten or as eight, depending on its release, and silently wraps numbers above 32 bits. */
static bool put_whole_number(struct syntax *syntax, int base)
{
    const long long number = strtoll(syntax->at, NULL, base);
    if (number > INT_MAX || number < -INT_MAX)
        return refuse(syntax, "the number is too large; a size is written as text with a unit, like \"10 GiB\"");
    fprintf(syntax->to, "%lld ", number);
    return true;
}

/* The base of the number between `at` and `end`; 0 if it is no number. A whole one may end with libconfig's "L". */
static int find_base(const char *at, const char *end)
{
    const bool is_hex = strncasecmp(at, "0x", 2) == 0;
    at += is_hex ? 2 : *at == '-' || *at == '+';
    const char *rest = at + strspn(at, is_hex ? DIGITS "abcdefABCDEF" : DIGITS);
    if (rest == at)
        return 0;
    rest += *rest == '.' && !is_hex ? 1 + strspn(rest + 1, DIGITS) : strspn(rest, "L");
    return rest != end ? 0 : is_hex ? 16 : 10;
}

/* Whether the word is "true" or "false", which libconfig takes in any case. */
static bool is_switch(const char *word, size_t bytes)
{
    return (bytes == 4 && strncasecmp(word, "true", 4) == 0) || (bytes == 5 && strncasecmp(word, "false", 5) == 0);
}

static bool put_word(struct syntax *syntax)
{
    const char *begin = syntax->at;
    const char *end = find_word_end(syntax, begin);
    const int bytes = (int)(end - begin);
    const int base = find_base(begin, end);
    const bool is_text = !base && !is_switch(begin, (size_t)bytes);
    const char *unit = skip_spaces(end);
    const char *unit_end = unit + strspn(unit, LETTERS DIGITS "/_.-");
    const bool is_number = base || (bytes > 0 && begin + strspn(begin, DIGITS ",") == end);
    const bool has_unit = (*unit && strchr(LETTERS, *unit) && !is_sign_next(unit_end)) || match(unit, MICROSECONDS);
    if (is_number && unit > end && has_unit) {
        end = find_word_end(syntax, unit);
        fprintf(syntax->to, "\"%.*s %.*s\"", bytes, begin, (int)(end - unit), unit);
    } else if (base && !memchr(begin, '.', (size_t)bytes)) {
        if (!put_whole_number(syntax, base))
            return false;
    } else {
        fprintf(syntax->to, is_text ? "\"%.*s\"" : "%.*s ", bytes, begin);
    }
    syntax->at = end;
    /* In a#b or a//b, a comment may begin or the word may go on. */
    const bool is_ended = skip_spaces(end) > end || strchr(is_text ? "\n;,)]}" : "\n;,)]}#/", *end);
    if (bytes > 0 && is_ended)
        return true;
    return refuse_next(syntax, "syntax error: put this value in double quotes, like name = \"text\";");
}

/* ---------------------------------------------------------------- settings */

static bool put_value(struct syntax *syntax)
{
    static const char openers[] = "{[(";
    const char *opener = strchr(openers, *syntax->at);
    if (syntax->is_comma_due)
        fputc(',', syntax->to);
    syntax->is_comma_due = false;
    syntax->expected = SYNTAX_SEPARATOR;
    if (!opener)
        return quote_bytes(syntax->at) ? put_texts(syntax) : put_word(syntax);
    if (syntax->depth == SYNTAX_DEPTH_MAX)
        return refuse(syntax, "syntax error: too many brackets are open");
    syntax->closers[++syntax->depth] = "}])"[opener - openers];
    syntax->expected = *opener == '{' ? SYNTAX_NAME : SYNTAX_VALUE;
    fputc(*syntax->at++, syntax->to);
    return true;
}

/* A name and its sign, "=" or ":". */
static bool put_name(struct syntax *syntax)
{
    const char *name = syntax->at;
    const size_t bytes = strchr(LETTERS, *name) ? strspn(name, LETTERS DIGITS "_-.") : 0;
    syntax->at += bytes;
    if (bytes == 0 || is_switch(name, bytes) || !is_sign_next(syntax->at))
        return refuse_next(syntax, "syntax error: expected name = \"value\"; or group: { ... }; "
                                   "a value with spaces or commas needs quotes, and a list needs [ ]");
    if (syntax->depth > 0 && memchr(name, '.', bytes))
        return refuse(syntax, "a name inside { } has no dot: write group: { name = \"value\"; };");
    for (size_t i = 0; i < bytes; i++)
        fputc(name[i] == '.' ? SYNTAX_DOT : name[i], syntax->to);
    fputc('=', syntax->to);
    syntax->is_prefix = bytes == strlen("prefix") && strncmp(name, "prefix", bytes) == 0;
    syntax->expected = SYNTAX_VALUE;
    advance(syntax, skip_blanks(syntax->at) + 1);
    /* A word on a later line is the next name, unless it is a number or a switch. */
    const char *value = skip_blanks(syntax->at);
    const bool is_later = memchr(syntax->at, '\n', (size_t)(value - syntax->at));
    const bool is_missing =
        strchr(";,)]}", *value) || (is_later && strchr(LETTERS, *value) && !is_switch(value, strspn(value, LETTERS)));
    if (is_missing && strncmp(syntax->at - 1, "://", 3) == 0) /* an address stands in the place of a name */
        return refuse(syntax, "syntax error: several values need brackets, like name = [ a, b ];");
    if (is_missing)
        return refuse(syntax, "syntax error: the value is missing; write name = \"value\"; or group: { ... };");
    return true;
}

static bool put_closer(struct syntax *syntax)
{
    if (*syntax->at != syntax->closers[syntax->depth])
        return refuse(syntax, "syntax error: this bracket does not match the last open one");
    fputc(*syntax->at++, syntax->to);
    syntax->depth--;
    syntax->is_comma_due = false;
    syntax->expected = SYNTAX_SEPARATOR;
    return true;
}

/* Elements of a list need a comma between them. After a setting, the comma or semicolon is optional. */
static bool take_separator(struct syntax *syntax)
{
    const bool is_list = is_in_list(syntax);
    if (*syntax->at == ',' || (*syntax->at == ';' && !is_list))
        syntax->at++;
    else if (is_list)
        return refuse_next(syntax, "syntax error: a comma or a closing bracket is missing; "
                                   "write [ \"a\", \"b\" ] or ( { ... }, { ... } )");
    syntax->is_comma_due = is_list;
    syntax->expected = is_list ? SYNTAX_VALUE : SYNTAX_NAME;
    return true;
}

static bool put_include(struct syntax *syntax)
{
    char path[PATH_MAX];
    const char *quote = skip_spaces(syntax->at + strlen("@include"));
    const size_t bytes = *quote == '"' ? strcspn(quote + 1, "\"\n") : 0;
    const unsigned line = syntax->line;
    if (!syntax->include)
        return refuse(syntax, "a file cannot include another one");
    if (bytes == 0 || bytes >= sizeof path || quote[1 + bytes] != '"')
        return refuse(syntax, "syntax error: expected @include \"FILE\"");
    snprintf(path, sizeof path, "%.*s", (int)bytes, quote + 1);
    if (!syntax->include(syntax, path))
        return refuse(syntax, NULL);
    syntax->at = quote + bytes + 2;
    syntax->line = line;
    return true;
}

static bool put_next(struct syntax *syntax)
{
    if (strncmp(syntax->at, "/*", 2) == 0)
        return refuse(syntax, "syntax error: this comment is never closed with */");
    if (strncmp(syntax->at, "@include", strlen("@include")) == 0)
        return put_include(syntax);
    if (strchr("}])", *syntax->at))
        return put_closer(syntax);
    if (syntax->expected == SYNTAX_SEPARATOR)
        return take_separator(syntax);
    return syntax->expected == SYNTAX_NAME ? put_name(syntax) : put_value(syntax);
}

bool syntax_rewrite(struct syntax *syntax, char *text, size_t text_bytes)
{
    syntax->at = text;
    syntax->line = 1;
    if (memchr(text, 0, text_bytes))
        return refuse(syntax, "this is not a settings file, or it is in UTF-16: save it as UTF-8");
    if (!strchr(text, '\n'))
        for (char *at = strchr(text, '\r'); at; at = strchr(at, '\r'))
            *at = '\n';
    syntax->file_depth++;
    while (*skip_blanks(syntax->at)) {
        advance(syntax, skip_blanks(syntax->at));
        if (!put_next(syntax))
            return false;
    }
    syntax->file_depth--;
    if (syntax->file_depth == 0 && syntax->depth > 0)
        return refuse(syntax, "syntax error: the file ends before all brackets are closed");
    return true;
}
