#include "net/wire/line.h"

/* Without `more` and `bulk`. */
enum { FIELD_COUNT = 10 };

void line_put(struct bytes_writer *writer, const struct packet_line *line)
{
    field_put_array(writer, FIELD_COUNT + (line->bulk ? 2 : line->more));
    field_put_number(writer, line->id);
    field_put_number(writer, line->given);
    field_put_number(writer, line->taken);
    field_put_number(writer, line->ping);
    field_put_number(writer, line->done);
    field_put_number(writer, line->want);
    field_put_number(writer, line->grant);
    field_put_number(writer, line->room);
    field_put_number(writer, line->whole);
    field_put_number(writer, line->paced);
    if (line->more || line->bulk)
        field_put_number(writer, line->more);
    if (line->bulk)
        field_put_number(writer, 1);
}

void line_get(struct field_reader *reader, struct packet_line *line)
{
    static const char why[] = "the line is not an array of numbers";
    const uint32_t field_count = field_open_array(reader, why);
    line->id = field_get_number(reader, UINT64_MAX, why);
    line->given = field_get_number(reader, UINT64_MAX, why);
    line->taken = field_get_number(reader, UINT64_MAX, why);
    line->ping = field_get_number(reader, UINT64_MAX, why);
    line->done = field_get_number(reader, UINT64_MAX, why);
    line->want = field_get_number(reader, UINT64_MAX, why);
    line->grant = field_get_number(reader, UINT64_MAX, why);
    line->room = field_get_number(reader, UINT64_MAX, why);
    line->whole = field_get_number(reader, UINT64_MAX, why);
    line->paced = field_count >= FIELD_COUNT ? field_get_number(reader, UINT64_MAX, why) : 0;
    line->more = field_count > FIELD_COUNT && field_get_number(reader, UINT64_MAX, why) != 0;
    line->bulk = field_count > FIELD_COUNT + 1 && field_get_number(reader, UINT64_MAX, why) != 0;
    field_close_array(reader);
}
