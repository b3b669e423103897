#include "core/cli/table.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *cell_of(const struct column *column, const void *row)
{
    return row ? (const char *)row + column->field : column->title;
}

int table_text_width(const char *text, size_t bytes)
{
    int width = 0;
    for (const char *end = text + bytes; text < end; text++) {
        if (*text == '\033')
            while (*text != 'm' && text + 1 < end)
                text++;
        else
            width += (*text & 0xC0) != 0x80;
    }
    return width;
}

static int width_of(const char *text)
{
    return table_text_width(text, strlen(text));
}

void table_fit(struct column *columns, const void *row)
{
    for (; columns->title; columns++) {
        const int width = width_of(cell_of(columns, row));
        if (width > abs(columns->width))
            columns->width = columns->width > 0 ? width : -width;
    }
}

void table_print(const struct column *columns, const void *row, FILE *to)
{
    int blank_count = 0; /* printed only before the next cell, to avoid trailing blanks */
    for (; columns->title; columns++) {
        const char *cell = cell_of(columns, row);
        const int width = width_of(cell);
        const int rest = abs(columns->width) > width ? abs(columns->width) - width : 0;
        if (cell[0]) {
            fprintf(to, "%*s%s", blank_count + (columns->width > 0 ? rest : 0), "", cell);
            blank_count = 0;
        }
        blank_count += 2 + (cell[0] && columns->width > 0 ? 0 : rest);
    }
    fputc('\n', to);
}

bool stream_is_lively(FILE *to)
{
    const char *no_color = getenv("NO_COLOR");
    return isatty(fileno(to)) && !(no_color && no_color[0]);
}
