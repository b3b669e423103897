#include "lab/experiment/targets.h"

#include "core/cli/file.h"
#include "lab/experiment/columns.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { TEXT_BYTES = 160, CELL_BYTES = 64, TERM_MAX = 8 };

enum relation { AT_MOST, AT_LEAST, UNEQUAL, BELOW, ABOVE, EQUAL, RELATION_COUNT };
static const char *const signs[RELATION_COUNT] = {"<=", ">=", "!=", "<", ">", "="};

struct term {
    unsigned column;
    enum relation relation;
    char value[CELL_BYTES];
};

/* Terms that must all hold. */
struct condition {
    char text[TEXT_BYTES];
    unsigned count;
    struct term terms[TERM_MAX];
};

struct target {
    struct condition where;
    struct condition wants;
    struct condition times;
};

/* ---------------------------------------------------------------- rows */

/* Copy a cell without its quotes; "" if the row is shorter. Returns `cell`. */
static const char *cell_of(const char *row, unsigned column, char cell[CELL_BYTES])
{
    unsigned used = 0;
    bool is_quoted = false;
    for (unsigned at = 0; *row && *row != '\n' && at <= column; row++) {
        if (*row == '"')
            is_quoted = !is_quoted;
        else if (*row == ',' && !is_quoted)
            at++;
        else if (at == column && used < CELL_BYTES - 1)
            cell[used++] = *row;
    }
    cell[used] = 0;
    return cell;
}

/* NULL after the last row. */
static const char *next_row(const char *row)
{
    const char *end = strchr(row, '\n');
    return end && end[1] ? end + 1 : NULL;
}

static double number_of(const char *text)
{
    char *end;
    const double number = strtod(text, &end);
    return end == text || *end ? (double)NAN : number;
}

static double number_at(const char *row, unsigned column)
{
    char cell[CELL_BYTES];
    return number_of(cell_of(row, column, cell));
}

/* An unknown number satisfies no relation. */
static bool holds(double left, enum relation relation, double right)
{
    if (isnan(left) || isnan(right))
        return false;
    if (left < right)
        return relation == AT_MOST || relation == BELOW || relation == UNEQUAL;
    if (left > right)
        return relation == AT_LEAST || relation == ABOVE || relation == UNEQUAL;
    return relation == AT_MOST || relation == AT_LEAST || relation == EQUAL;
}

static bool selects(const struct condition *condition, const char *row)
{
    for (const struct term *term = condition->terms; term < condition->terms + condition->count; term++) {
        char cell[CELL_BYTES];
        const double number = number_of(term->value);
        cell_of(row, term->column, cell);
        if (isnan(number) ? (strcmp(cell, term->value) == 0) != (term->relation == EQUAL)
                          : !holds(number_of(cell), term->relation, number))
            return false;
    }
    return true;
}

/* ---------------------------------------------------------------- the file */

static enum areg_error parse_term(const config_setting_t *group, const char *word, struct term *term, char *why)
{
    const size_t name_bytes = strcspn(word, "<>!=");
    const char *sign = word + name_bytes;
    term->relation = AT_MOST;
    while (term->relation < RELATION_COUNT && strncmp(sign, signs[term->relation], strlen(signs[term->relation])) != 0)
        term->relation++;
    const char *value = term->relation < RELATION_COUNT ? sign + strlen(signs[term->relation]) : "";
    const bool takes_text = term->relation == EQUAL || term->relation == UNEQUAL;
    if (!value[0] || strlen(value) >= CELL_BYTES || (!takes_text && isnan(number_of(value))))
        return conf_blame(group, why, "expected a comparison without spaces, like p99_us<=2000 or op=read, not \"%s\"",
                          word);
    snprintf(term->value, sizeof term->value, "%s", value);
    char name[CELL_BYTES];
    for (term->column = 0; cell_of(columns_head(), term->column, name)[0]; term->column++)
        if (strlen(name) == name_bytes && memcmp(name, word, name_bytes) == 0)
            return AREG_OK;
    return conf_blame(group, why, "points.csv has no column \"%.*s\"", (int)name_bytes, word);
}

static enum areg_error load_condition(const config_setting_t *group, const char *name, struct condition *condition,
                                      char *why)
{
    char words[TEXT_BYTES];
    char *left = words;
    *condition = (struct condition){0};
    enum areg_error error = conf_get_text(group, (struct conf_text){name, "", TEXT_BYTES - 1}, condition->text, why);
    memcpy(words, condition->text, sizeof words);
    for (const char *word; !error && (word = strsep(&left, " "));) {
        if (word[0] && condition->count == TERM_MAX)
            return conf_blame(group, why, "\"%s\" may have up to %d comparisons", name, TERM_MAX);
        if (word[0])
            error = parse_term(group, word, &condition->terms[condition->count++], why);
    }
    return error;
}

static enum areg_error load_target(const config_setting_t *group, struct target *target, char *why)
{
    static const char *const names[] = {"where", "wants", "times", NULL};
    enum areg_error error = conf_check_names(group, names, why);
    if (!error)
        error = load_condition(group, "where", &target->where, why);
    if (!error)
        error = load_condition(group, "wants", &target->wants, why);
    if (!error)
        error = load_condition(group, "times", &target->times, why);
    if (error)
        return error;
    const struct term *wanted = target->wants.terms;
    if (target->wants.count != 1 || isnan(number_of(wanted->value)))
        return conf_blame(group, why, "\"wants\" must compare one column with a number, like \"p99_us<=2000\"");
    if (target->times.count > 0 && (wanted->relation == EQUAL || wanted->relation == UNEQUAL))
        return conf_blame(group, why, "with \"times\", \"wants\" must use <, <=, > or >=");
    return AREG_OK;
}

enum areg_error targets_validate(const config_setting_t *root, char why[WHY_TEXT_BYTES])
{
    const config_setting_t *list = config_setting_get_member(root, "targets");
    if (list && !config_setting_is_list(list))
        return conf_blame(list, why, "\"targets\" must be a list ( { where = \"...\"; wants = \"...\"; }, ... )");
    if (list && config_setting_get_member(root, "scale"))
        return conf_blame(list, why, "the backend \"scale\" has its own checks: remove \"targets\"");
    enum areg_error error = AREG_OK;
    for (int i = 0; !error && list && i < config_setting_length(list); i++) {
        struct target target;
        error = load_target(config_setting_get_elem(list, (unsigned)i), &target, why);
    }
    return error;
}

/* ---------------------------------------------------------------- judging */

enum { POINT_COLUMN, REPEAT_COLUMN };

/* The number that `row` is compared with; NAN if `times` selects no measurement. */
static double bound_of(const struct target *target, const char *points, const char *row)
{
    const struct term *wanted = target->wants.terms;
    const double factor = number_of(wanted->value);
    double bound = target->times.count > 0 ? (double)NAN : factor;
    for (const char *other = next_row(points); target->times.count > 0 && other; other = next_row(other)) {
        if (!holds(number_at(other, REPEAT_COLUMN), EQUAL, number_at(row, REPEAT_COLUMN)) ||
            !selects(&target->times, other))
            continue;
        const double own = factor * number_at(other, wanted->column);
        bound = wanted->relation == AT_MOST || wanted->relation == BELOW ? fmin(bound, own) : fmax(bound, own);
    }
    return bound;
}

/* `row` is NULL if the target selects none. */
static void print_verdict(const struct target *target, const char *row, double bound, FILE *to)
{
    char point[CELL_BYTES] = "0";
    char repeat[CELL_BYTES] = "0";
    char detail[4 * TEXT_BYTES];
    const double measured = row ? number_at(row, target->wants.terms->column) : (double)NAN;
    const bool is_met = holds(measured, target->wants.terms->relation, bound);
    if (row) {
        cell_of(row, POINT_COLUMN, point);
        cell_of(row, REPEAT_COLUMN, repeat);
    }
    snprintf(detail, sizeof detail, "%s%s%s%s%s%s", target->wants.text, target->times.count ? " times that of " : "",
             target->times.text, target->where.count ? ", where " : "", target->where.text,
             isnan(measured) || isnan(bound) ? ": there is no such measurement" : "");
    fprintf(to, TARGET_CHECK ",%s,%s,%d,", point, repeat, is_met);
    columns_print_number(measured, to);
    fputc(',', to);
    columns_print_number(bound, to);
    fputc(',', to);
    columns_print_text(detail, to);
    fputc('\n', to);
    if (!is_met)
        fprintf(stderr, "areg-lab: target missed: point %s, repeat %s: %s: %.7g, limit %.7g\n", point, repeat, detail,
                measured, bound);
}

static void skip(const char *selection)
{
    fprintf(stderr, "areg-lab: target skipped: with --set, no row has %s\n", selection);
}

static void judge(const struct target *target, const struct target_files *files, const char *points, FILE *to)
{
    bool has_row = false;
    for (const char *row = next_row(points); row; row = next_row(row)) {
        if (!selects(&target->where, row))
            continue;
        has_row = true;
        const double bound = bound_of(target, points, row);
        if (!isnan(bound) || files->has_all_points)
            print_verdict(target, row, bound, to);
        else
            skip(target->times.text);
    }
    if (!has_row && files->has_all_points)
        print_verdict(target, NULL, NAN, to);
    else if (!has_row)
        skip(target->where.text);
}

static enum areg_error judge_list(const config_setting_t *list, const struct target_files *files, char *why)
{
    size_t points_bytes;
    char *points = file_read(files->points, SIZE_MAX, &points_bytes);
    if (!points)
        return why_fail_io(why, "cannot read", files->points);
    FILE *to = fopen(files->checks, "ae");
    enum areg_error error = to ? AREG_OK : why_fail_io(why, "cannot open", files->checks);
    for (int i = 0; to && !error && i < config_setting_length(list); i++) {
        struct target target;
        error = load_target(config_setting_get_elem(list, (unsigned)i), &target, why);
        if (!error)
            judge(&target, files, points, to);
    }
    if (to && !file_close(to) && !error)
        error = why_fail_io(why, "cannot write", files->checks);
    free(points);
    return error;
}

enum areg_error targets_judge(const struct target_files *files, char why[WHY_TEXT_BYTES])
{
    config_t conf;
    enum areg_error error = conf_open(&conf, files->config, why);
    if (error)
        return error;
    const config_setting_t *list = config_setting_get_member(config_root_setting(&conf), "targets");
    if (list)
        error = judge_list(list, files, why);
    config_destroy(&conf);
    return error;
}
