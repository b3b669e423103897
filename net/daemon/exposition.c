#include "net/daemon/exposition.h"

#include "core/text/utf8.h"

#include <string.h>

/* One malformed line would make Prometheus drop the whole page. */
static void print_escaped(FILE *to, const char *text, bool is_quoted)
{
    const bool is_utf8 = utf8_is_valid(text, strlen(text));
    for (const unsigned char *at = (const unsigned char *)text; *at; at++) {
        if (*at == '\n')
            fputs("\\n", to);
        else if (*at == '\\' || (*at == '"' && is_quoted))
            fprintf(to, "\\%c", *at);
        else if (*at > 127 && !is_utf8)
            fputs("\xEF\xBF\xBD", to);
        else
            fputc(*at, to);
    }
}

void exposition_family(FILE *to, const char *name, enum family_type type, const char *help)
{
    static const char *const TYPES[] = {
        [FAMILY_COUNTER] = "counter", [FAMILY_GAUGE] = "gauge", [FAMILY_HISTOGRAM] = "histogram"};
    fprintf(to, "# HELP %s ", name);
    print_escaped(to, help, false);
    fprintf(to, "\n# TYPE %s %s\n", name, TYPES[type]);
}

void exposition_sample(FILE *to, const char *name, const struct label *labels, double value)
{
    fputs(name, to);
    for (const struct label *label = labels; label && label->name; label++) {
        fprintf(to, "%c%s=\"", label == labels ? '{' : ',', label->name);
        print_escaped(to, label->value, true);
        fputs(label[1].name ? "\"" : "\"}", to);
    }
    fprintf(to, " %.15g\n", value);
}

void exposition_latency(FILE *to, const char *name, struct label label, const struct latency *latency)
{
    uint64_t count = 0;
    for (unsigned i = 0; i < LATENCY_BUCKET_COUNT; i++) {
        char bound[16] = "+Inf";
        if (i < LATENCY_BUCKET_COUNT - 1)
            snprintf(bound, sizeof bound, "%g", LATENCY_BOUNDS_US[i] / 1e6);
        count += latency->counts[i];
        fputs(name, to);
        exposition_sample(to, "_bucket", LABELS({"le", bound}, label), (double)count);
    }
    fputs(name, to);
    exposition_sample(to, "_sum", LABELS(label), latency->sum_s);
    fputs(name, to);
    exposition_sample(to, "_count", LABELS(label), (double)count);
}
