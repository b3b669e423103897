#include "reconfig/cli/print/top_print.h"

#include "core/base/minmax.h"
#include "core/text/append.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/health/balance.h"

#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <stdarg.h>
#include <string.h>

#define PLAIN ""
#define BOLD "\033[1m"
#define RED "\033[31m"
#define GREEN "\033[32m"
#define YELLOW "\033[33m"

enum {
    LINE_BYTES = 1024,
    CELL_BYTES = CLUSTER_NAME_BYTES_MAX + 1,
    NAME_COLUMNS_MIN = 8,
    BESIDE_NAME_COLUMNS = 64, /* the rest of a line that names a cluster or a pool */
    BAR_COLUMNS = 20,
    TABLE_FRAME_ROWS = 4, /* an empty line, the titles, the sums and the footer */
};

/* ---------------------------------------------------------------- lines */

struct page {
    FILE *to;
    const struct top_frame *frame;
    bool is_screen;
    bool has_colours;
    unsigned columns;
    unsigned rows_left;
};

/* Everything is printed here, so no text can carry a control sequence, or leave the screen. */
__attribute__((format(printf, 3, 4))) static void print_line(struct page *page, const char *colour, const char *format,
                                                             ...)
{
    char text[LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (page->rows_left == 0)
        return;
    page->rows_left--;
    make_printable(text);
    int bytes = 0;
    for (unsigned width = 0; text[bytes]; bytes++) {
        const unsigned char byte = (unsigned char)text[bytes];
        width += byte >= 0xE0 ? 2 : (byte & 0xC0) != 0x80; /* A character of three or four bytes may be wide. */
        if (width > page->columns)
            break;
    }
    const bool is_coloured = page->has_colours && colour[0];
    fprintf(page->to, "%s%.*s%s\n", is_coloured ? colour : "", bytes, text, is_coloured ? "\033[0m" : "");
}

/* Cut out the middle, because names often differ only at one end. They are ASCII. */
static const char *shorten(const char *name, unsigned width, char text[CELL_BYTES])
{
    const size_t bytes = strlen(name);
    if (bytes <= width)
        return name;
    snprintf(text, CELL_BYTES, "%.*s~%s", (int)(width - 1) / 2, name, name + bytes - width / 2);
    return text;
}

static unsigned name_columns(const struct page *page, unsigned beside_columns)
{
    return page->columns > beside_columns + NAME_COLUMNS_MIN ? page->columns - beside_columns : NAME_COLUMNS_MIN;
}

static const char *colour_of(enum health health)
{
    return health == HEALTH_GOOD ? GREEN : (health == HEALTH_DEGRADED ? YELLOW : RED);
}

/* ---------------------------------------------------------------- the cluster and its pools */

static void print_heading(struct page *page)
{
    const struct top_frame *frame = page->frame;
    const struct health_summary *summary = &frame->summary;
    char name[CELL_BYTES];
    char time[TIME_TEXT_BYTES];
    unsigned up_count = 0;
    for (unsigned i = 0; i < summary->member_count; i++)
        up_count += summary->members[i].is_up;
    const char *subject = frame->pool_name ? frame->pool_name : frame->cluster->name;
    print_line(page, colour_of(summary->health), "%s %s: %s, %u of %u members up, at %s",
               frame->pool_name ? "pool" : "cluster", shorten(subject, name_columns(page, BESIDE_NAME_COLUMNS), name),
               health_word(summary->health, summary->is_only_full), up_count, summary->member_count,
               print_time(frame->time_ns, time) + (page->is_screen ? strlen("2026-07-30T") : 0));
    if (summary->lost_count > 0)
        print_line(page, RED, "lost values: at least %" PRIu64, summary->lost_count);
    if (summary->lacking_count > 0)
        print_line(page, YELLOW, "registers that lack fragments: at least %" PRIu64, summary->lacking_count);
    if (summary->held_count > 0)
        print_line(page, YELLOW, "shards that wait for a host: %u; see status", summary->held_count);
    if (summary->shortfall_bytes > 0 || 100 * summary->fullness >= NEARLY_FULL_PERCENT)
        print_line(page, YELLOW, "space is low; see status");
}

/* " +s6 +s7": the members of `config` that `other` does not have. */
static void append_difference(char text[LINE_BYTES], const struct config *config, const struct config *other, char sign)
{
    for (unsigned i = 0; i < config->member_count; i++)
        if (config_member_index(other, &config->members[i].id) < 0)
            text_append(text, LINE_BYTES, " %c%s", sign, config->members[i].id.text);
}

static void print_change(struct page *page, const struct top_change *change)
{
    const char *colour = change->state == CHANGE_BLOCKED || change->state == CHANGE_STUCK ? RED : PLAIN;
    char text[LINE_BYTES] = "";
    char code[CODE_TEXT_BYTES];
    append_difference(text, &change->to, &change->from, '+');
    append_difference(text, &change->from, &change->to, '-');
    print_line(page, colour, "  change %s: to %s%s%s%s%s", change_state_name(change->state),
               code_print(change->to.code, code),
               change->to.kind >= POOL_TRANSACTIONAL && change->from.kind < POOL_TRANSACTIONAL ? " transactional"
               : change->to.kind >= POOL_DECIDED && change->from.kind == POOL_PLAIN            ? " decided"
                                                                                               : "",
               text, change->to.reason[0] ? "; " : "", change->to.reason);
    if (!change->has_progress) {
        print_line(page, colour, "  no host reports its progress; they do so only to admins");
        return;
    }
    char rate[UNITS_TEXT_BYTES];
    for (unsigned i = 0; i < BAR_COLUMNS; i++)
        text[i] = i < (unsigned)(change->share * BAR_COLUMNS) ? '#' : '.';
    snprintf(text + BAR_COLUMNS, LINE_BYTES - BAR_COLUMNS, "] %2u%%, ", (unsigned)(change->share * 100));
    if (change->shard_count > 1)
        text_append(text, LINE_BYTES, "%u of %u shards", change->done_count, change->shard_count);
    else
        text_append(text, LINE_BYTES, "%" PRIu64 " registers", change->register_count);
    if (change->bytes_per_s > 0)
        text_append(text, LINE_BYTES, ", at most %s/s per host", units_print_bytes(change->bytes_per_s, rate));
    print_line(page, colour, "  [%s", text);
}

static void print_pool(struct page *page, unsigned index)
{
    const struct pool_summary *summary = &page->frame->summary.pools[index];
    const struct top_pool *pool = &page->frame->pools[index];
    char name[CELL_BYTES];
    char code[CODE_TEXT_BYTES];
    char tolerance[CELL_BYTES];
    if (summary->read_spare_count < 0)
        snprintf(tolerance, sizeof tolerance, "no quorum");
    else if (summary->write_spare_count < 0)
        snprintf(tolerance, sizeof tolerance, "cannot write every value");
    else
        snprintf(tolerance, sizeof tolerance, "tolerates the loss of %d more",
                 summary->read_spare_count < summary->write_spare_count ? summary->read_spare_count
                                                                        : summary->write_spare_count);
    const bool is_map = summary->pool.shard_first == MAP_SHARD;
    print_line(page, summary->health == HEALTH_GOOD ? PLAIN : colour_of(summary->health), "%s%s (%s): %s, %s",
               is_map ? "" : "pool ",
               is_map ? "map" : shorten(summary->pool.name, name_columns(page, BESIDE_NAME_COLUMNS), name),
               code_print(pool->code, code), health_word(summary->health, summary->is_only_full), tolerance);
    if (pool->change.state != CHANGE_NONE)
        print_change(page, &pool->change);
}

static unsigned rows_of_pool(const struct top_pool *pool)
{
    return !pool->is_selected ? 0 : (pool->change.state == CHANGE_NONE ? 1 : 3);
}

/* The hosts get at least half of the rows. Pools that do not all fit are ranked by their health, then by changes. */
static void print_pools(struct page *page)
{
    const struct top_frame *frame = page->frame;
    const unsigned host_rows = frame->summary.member_count + TABLE_FRAME_ROWS;
    const unsigned kept_rows = (unsigned)u64_min(host_rows, page->rows_left / 2);
    unsigned wanted_rows = 0;
    for (unsigned i = 0; i < frame->summary.pool_count; i++)
        wanted_rows += rows_of_pool(&frame->pools[i]);
    if (wanted_rows + kept_rows <= page->rows_left) {
        for (unsigned i = 0; i < frame->summary.pool_count; i++)
            if (frame->pools[i].is_selected)
                print_pool(page, i);
        return;
    }
    unsigned hidden_count = 0;
    for (int rank = 2 * HEALTH_STOPPED + 1; rank >= 0; rank--)
        for (unsigned i = 0; i < frame->summary.pool_count; i++) {
            const struct top_pool *pool = &frame->pools[i];
            if (!pool->is_selected ||
                2 * (int)frame->summary.pools[i].health + (pool->change.state != CHANGE_NONE) != rank)
                continue;
            if (hidden_count == 0 && rows_of_pool(pool) + kept_rows < page->rows_left)
                print_pool(page, i);
            else
                hidden_count++;
        }
    print_line(page, PLAIN, "%u more pool%s; to choose one: --pool POOL", hidden_count, hidden_count == 1 ? "" : "s");
}

/* ---------------------------------------------------------------- the table of hosts */

enum figure_unit { UNIT_COUNT, UNIT_BYTES, UNIT_US };

struct figure {
    const char *title;
    const char *json_name;
    size_t field; /* offsetof() a double in struct top_host */
    enum figure_unit unit;
    bool is_extra; /* shown only on a wide screen */
};

#define FIELD(name) offsetof(struct top_host, name)
static const struct figure figures[] = {
    {"used", "used_bytes", FIELD(reading.used_bytes), UNIT_BYTES, false},
    {"free", "free_bytes", FIELD(reading.free_bytes), UNIT_BYTES, false},
    {"gets/s", "gets_per_s", FIELD(rates.per_s[COUNTER_GETS]), UNIT_COUNT, false},
    {"puts/s", "puts_per_s", FIELD(rates.per_s[COUNTER_PUTS]), UNIT_COUNT, false},
    {"in/s", "bytes_in_per_s", FIELD(rates.per_s[COUNTER_BYTES_IN]), UNIT_BYTES, false},
    {"out/s", "bytes_out_per_s", FIELD(rates.per_s[COUNTER_BYTES_OUT]), UNIT_BYTES, false},
    {"get-p50", "get_p50_us", FIELD(rates.p50_us[TIMING_GET]), UNIT_US, true},
    {"get-p99", "get_p99_us", FIELD(rates.p99_us[TIMING_GET]), UNIT_US, false},
    {"put-p50", "put_p50_us", FIELD(rates.p50_us[TIMING_PUT]), UNIT_US, true},
    {"put-p99", "put_p99_us", FIELD(rates.p99_us[TIMING_PUT]), UNIT_US, false},
    {"commit-p99", "commit_p99_us", FIELD(rates.p99_us[TIMING_COMMIT]), UNIT_US, true},
};
enum { FIGURE_COUNT = sizeof figures / sizeof figures[0], FIGURE_COLUMNS_MIN = 5 };

static double value_of(const struct figure *figure, const struct top_host *host)
{
    double value;
    memcpy(&value, (const char *)host + figure->field, sizeof value);
    return value;
}

/* "7.5", "12.3k", "1.5G", "850us": at most FIGURE_COLUMNS_MIN characters. */
static const char *print_value(double value, enum figure_unit unit, char text[CELL_BYTES])
{
    static const struct {
        double step;
        const char *names[7];
    } scales[] = {[UNIT_COUNT] = {1000, {"", "k", "M", "G", "T", "P", "E"}},
                  [UNIT_BYTES] = {1024, {"B", "K", "M", "G", "T", "P", "E"}},
                  [UNIT_US] = {1000, {"us", "ms", "s", "ks", "Ms", "Gs", "Ts"}}};
    if (isnan(value))
        return "-";
    unsigned scale = 0;
    for (; value >= 999.5 && scale + 1 < sizeof scales[0].names / sizeof scales[0].names[0]; scale++)
        value /= scales[unit].step;
    const bool has_decimal = value > 0 && value < 9.95 && (scale > 0 || unit == UNIT_COUNT);
    snprintf(text, CELL_BYTES, "%.*f%s", has_decimal, value, scales[unit].names[scale]);
    return text;
}

/* The first problem, and a plus if there are more. */
static const char *state_of(const struct member_summary *member, char text[CELL_BYTES])
{
    unsigned count = 0;
    snprintf(text, CELL_BYTES, "%s", member->slow_cause ? "slow" : "up");
    for (enum member_problem problem = 0; problem < PROBLEM_COUNT; problem++)
        if (member->has_problem[problem] && count++ == 0)
            snprintf(text, CELL_BYTES, "%s", member_problem_name(problem));
    for (char *at = strchr(text, '_'); at; at = strchr(at, '_'))
        *at = ' ';
    text_append(text, CELL_BYTES, "%s", count + (member->slow_cause != SLOW_NONE) > 1 ? "+" : "");
    return text;
}

static bool has_problem(const struct member_summary *member)
{
    return member->slow_cause || memchr(member->has_problem, true, sizeof member->has_problem) != NULL;
}

struct layout {
    unsigned id_columns;
    unsigned state_columns;
    bool has_extras;
};

static int columns_of(const struct figure *figure)
{
    return (int)u64_max(strlen(figure->title), FIGURE_COLUMNS_MIN);
}

static struct layout lay_out(const struct page *page)
{
    const struct health_summary *summary = &page->frame->summary;
    size_t id_columns = strlen("host");
    size_t state_columns = strlen("state");
    for (unsigned i = 0; i < summary->member_count; i++) {
        char state[CELL_BYTES];
        id_columns = u64_max(id_columns, strlen(summary->members[i].id.text));
        state_columns = u64_max(state_columns, strlen(state_of(&summary->members[i], state)));
    }
    unsigned usual_columns = 1 + (unsigned)state_columns;
    unsigned extra_columns = 0;
    for (unsigned i = 0; i < FIGURE_COUNT; i++)
        *(figures[i].is_extra ? &extra_columns : &usual_columns) += 1 + (unsigned)columns_of(&figures[i]);
    return (struct layout){.id_columns = (unsigned)u64_min(id_columns, name_columns(page, usual_columns)),
                           .state_columns = (unsigned)state_columns,
                           .has_extras =
                               page->is_screen && id_columns + usual_columns + extra_columns <= page->columns};
}

struct row {
    const char *colour;
    const char *id;
    const char *state;
    const struct top_host *host; /* NULL: the titles */
    bool is_sum;
};

static void print_row(struct page *page, struct layout layout, struct row row)
{
    char text[LINE_BYTES];
    char cell[CELL_BYTES];
    snprintf(text, sizeof text, "%-*s %-*s", (int)layout.id_columns, shorten(row.id, layout.id_columns, cell),
             (int)layout.state_columns, row.state);
    for (const struct figure *figure = figures; figure < figures + FIGURE_COUNT; figure++)
        if ((layout.has_extras || !figure->is_extra) && !(row.is_sum && figure->unit == UNIT_US))
            text_append(text, sizeof text, " %*s", columns_of(figure),
                        row.host ? print_value(value_of(figure, row.host), figure->unit, cell) : figure->title);
    print_line(page, row.colour, "%s", text);
}

static void print_sums(struct page *page, struct layout layout)
{
    struct top_host sums = {0};
    for (const struct figure *figure = figures; figure < figures + FIGURE_COUNT; figure++) {
        double sum = NAN;
        for (unsigned i = 0; i < page->frame->summary.member_count; i++) {
            const double value = value_of(figure, &page->frame->hosts[i]);
            if (!isnan(value))
                sum = isnan(sum) ? value : sum + value;
        }
        memcpy((char *)&sums + figure->field, &sum, sizeof sum);
    }
    print_row(page, layout, (struct row){BOLD, "sum", "", &sums, .is_sum = true});
}

/* If not all hosts fit, those with a problem come first. */
static void print_hosts(struct page *page, struct top_window *window)
{
    const struct health_summary *summary = &page->frame->summary;
    const struct layout layout = lay_out(page);
    const unsigned room = page->rows_left > TABLE_FRAME_ROWS ? page->rows_left - TABLE_FRAME_ROWS : 1;
    const bool do_all_fit = summary->member_count <= room;
    window->host_count = do_all_fit ? summary->member_count : room;
    window->first_host = (unsigned)u64_min(window->first_host, summary->member_count - window->host_count);
    print_line(page, PLAIN, "%s", "");
    print_row(page, layout, (struct row){.colour = BOLD, .id = "host", .state = "state"});
    unsigned position = 0;
    for (unsigned pass = 0; pass < 2; pass++)
        for (unsigned i = 0; i < summary->member_count; i++) {
            const struct member_summary *member = &summary->members[i];
            char state[CELL_BYTES];
            if (pass != (do_all_fit || has_problem(member) ? 0U : 1U) || position++ < window->first_host ||
                position > window->first_host + window->host_count)
                continue;
            const char *colour = !member->is_up ? RED : (has_problem(member) ? YELLOW : PLAIN);
            print_row(page, layout,
                      (struct row){colour, member->id.text, state_of(member, state), .host = &page->frame->hosts[i]});
        }
    print_sums(page, layout);
}

static void print_footer(struct page *page, const struct top_window *window)
{
    const struct health_summary *summary = &page->frame->summary;
    char range[CELL_BYTES] = "";
    if (window->host_count < summary->member_count)
        snprintf(range, sizeof range, "  arrows: hosts %u-%u of %u", window->first_host + 1,
                 window->first_host + window->host_count, summary->member_count);
    while (page->rows_left > 1)
        print_line(page, PLAIN, "%s", "");
    char text[LINE_BYTES];
    snprintf(text, sizeof text, "q: quit%s%s", range, summary->health == HEALTH_GOOD ? "" : "  what to do: ");
    /* A command that is cut off would reach another cluster, or none. */
    const char *command = window->status_command;
    const bool fits = command && strlen(text) + strlen(command) <= u64_min(page->columns, LINE_BYTES - 1);
    print_line(page, PLAIN, "%s%s", text, summary->health == HEALTH_GOOD ? "" : (fits ? command : "see status"));
}

void top_print(FILE *to, const struct top_frame *frame, struct top_window *window)
{
    const bool is_screen = window->size.rows > 0;
    struct page page = {.to = to,
                        .frame = frame,
                        .is_screen = is_screen,
                        .has_colours = window->has_colours,
                        .columns = is_screen ? window->size.columns : UINT_MAX,
                        .rows_left = is_screen ? window->size.rows : UINT_MAX};
    print_heading(&page);
    print_pools(&page);
    print_hosts(&page, window);
    if (is_screen)
        print_footer(&page, window);
}

/* ---------------------------------------------------------------- JSON */

static void print_pool_json(struct json_writer *json, const struct top_frame *frame, unsigned index)
{
    const struct pool_summary *summary = &frame->summary.pools[index];
    const struct top_change *change = &frame->pools[index].change;
    json_begin_object(json, NULL);
    json_string(json, "name", summary->pool.name);
    json_string(json, "health", health_json_name(summary->health));
    json_int(json, "read_tolerance", summary->read_spare_count);
    json_int(json, "write_tolerance", summary->write_spare_count);
    json_string(json, "change", change_state_name(change->state));
    json_fixed(json, "progress", change->has_progress ? change->share : (double)NAN, 3);
    json_end_object(json);
}

void top_print_figures_json(struct json_writer *json, const struct top_host *host)
{
    for (const struct figure *figure = figures; figure < figures + FIGURE_COUNT; figure++)
        json_fixed(json, figure->json_name, value_of(figure, host), figure->unit == UNIT_COUNT ? 1 : 0);
}

static void print_host_json(struct json_writer *json, const struct member_summary *member, const struct top_host *host)
{
    json_begin_object(json, NULL);
    json_string(json, "id", member->id.text);
    json_bool(json, "up", member->is_up);
    json_begin_array(json, "problems");
    for (enum member_problem problem = 0; problem < PROBLEM_COUNT; problem++)
        if (member->has_problem[problem])
            json_string(json, NULL, member_problem_name(problem));
    json_end_array(json);
    top_print_figures_json(json, host);
    json_end_object(json);
}

void top_print_json(FILE *to, const struct top_frame *frame)
{
    char time[TIME_TEXT_BYTES];
    struct json_writer json = json_begin_document(to);
    json_string(&json, "time", print_time(frame->time_ns, time));
    json_string(&json, "cluster", frame->cluster->name);
    json_string(&json, "health", health_json_name(frame->summary.health));
    json_begin_array(&json, "pools");
    for (unsigned i = 0; i < frame->summary.pool_count; i++)
        if (frame->pools[i].is_selected)
            print_pool_json(&json, frame, i);
    json_end_array(&json);
    json_begin_array(&json, "hosts");
    for (unsigned i = 0; i < frame->summary.member_count; i++)
        print_host_json(&json, &frame->summary.members[i], &frame->hosts[i]);
    json_end_array(&json);
    json_end_document(&json);
}
