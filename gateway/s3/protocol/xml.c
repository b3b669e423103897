#include "gateway/s3/protocol/xml.h"

#include "core/base/minmax.h"
#include "core/text/utf8.h"

#include <expat.h>
#include <inttypes.h>

/* ---------------------------------------------------------------- reading */

/* These bound the memory of expat, which keeps a whole tag, and the names of all attributes. */
enum { STEP_BYTES = 16 << 10, ATTRIBUTE_COUNT_MAX = 16 };

struct reader {
    XML_Parser parser;
    const char *root;
    xml_element_fn *each;
    void *arg;
    enum s3_error error;
    bool has_progressed; /* in this step */
    unsigned attribute_count;
    char path[128]; /* "/Delete/Object" */
    size_t text_bytes;
    char text[XML_TEXT_BYTES_MAX + 1];
};

static void fail(struct reader *reader, enum s3_error error)
{
    if (!error || reader->error)
        return;
    reader->error = error;
    XML_StopParser(reader->parser, XML_FALSE);
}

static void begin_element(void *arg, const char *name, const char **attributes)
{
    struct reader *reader = arg;
    const size_t used_bytes = strlen(reader->path);
    for (; *attributes; attributes += 2)
        reader->attribute_count += !text_is(*attributes, "xmlns");
    reader->has_progressed = true;
    reader->text_bytes = 0;
    if (reader->attribute_count > ATTRIBUTE_COUNT_MAX || (used_bytes == 0 && !text_is(name, reader->root)) ||
        !text_copy(reader->path + used_bytes + 1, sizeof reader->path - used_bytes - 1, slice_of_text(name)))
        fail(reader, S3_BAD_XML);
    else
        reader->path[used_bytes] = '/';
}

static void end_element(void *arg, const char *name)
{
    struct reader *reader = arg;
    if (reader->error)
        return;
    const char *below_root = strchr(reader->path + 1, '/');
    reader->text[reader->text_bytes] = 0;
    if (below_root)
        fail(reader, reader->each(below_root + 1, reader->text, reader->arg));
    reader->path[strlen(reader->path) - strlen(name) - 1] = 0;
    reader->text_bytes = 0;
}

static void take_text(void *arg, const char *text, int bytes)
{
    struct reader *reader = arg;
    if (text_copy(reader->text + reader->text_bytes, sizeof reader->text - reader->text_bytes,
                  slice_borrow(text, (size_t)bytes)))
        reader->text_bytes += (size_t)bytes;
    else
        fail(reader, S3_BAD_XML);
}

static void refuse_doctype(void *arg, const char *name, const char *system_id, const char *public_id, int has_subset)
{
    (void)name, (void)system_id, (void)public_id, (void)has_subset;
    fail(arg, S3_BAD_XML);
}

enum s3_error xml_read(struct slice document, const char *root, xml_element_fn *each, void *arg)
{
    struct reader reader = {.parser = XML_ParserCreate(NULL), .root = root, .each = each, .arg = arg};
    if (!reader.parser)
        return S3_NO_MEMORY;
    XML_SetUserData(reader.parser, &reader);
    XML_SetElementHandler(reader.parser, begin_element, end_element);
    XML_SetCharacterDataHandler(reader.parser, take_text);
    XML_SetStartDoctypeDeclHandler(reader.parser, refuse_doctype);
    bool is_valid = document.bytes > 0;
    for (size_t at = 0; is_valid && at < document.bytes; at += STEP_BYTES) {
        const size_t bytes = u64_min(STEP_BYTES, document.bytes - at);
        const bool is_last = at + bytes == document.bytes;
        reader.has_progressed = is_last;
        is_valid = XML_Parse(reader.parser, (const char *)document.at + at, (int)bytes, is_last) == XML_STATUS_OK &&
                   reader.has_progressed;
    }
    XML_ParserFree(reader.parser);
    return reader.error || is_valid ? reader.error : S3_BAD_XML;
}

const char *xml_below(const char *path, const char *element)
{
    const size_t bytes = strlen(element);
    return strncmp(path, element, bytes) == 0 && path[bytes] == '/' ? path + bytes + 1 : NULL;
}

/* ---------------------------------------------------------------- printing */

bool xml_can_hold(const char *text)
{
    for (const char *at = text; *at; at++)
        if ((unsigned char)*at < ' ' && !strchr("\t\n\r", *at))
            return false;
    return !strstr(text, "\xEF\xBF\xBE") && !strstr(text, "\xEF\xBF\xBF");
}

void xml_print_slice(FILE *to, const char *name, struct slice text)
{
    static const char *const entities[256] = {['&'] = "&amp;", ['<'] = "&lt;", ['>'] = "&gt;", ['"'] = "&quot;"};
    const bool is_utf8 = utf8_is_valid(text.at, text.bytes);
    fprintf(to, "<%s>", name);
    for (size_t i = 0; i < text.bytes; i++) {
        const uint8_t byte = text.at[i];
        if (entities[byte])
            fputs(entities[byte], to);
        else if (byte < ' ' || (byte > 127 && !is_utf8))
            fprintf(to, "&#x%X;", byte < ' ' ? byte : 0xFFFD);
        else
            fputc(byte, to);
    }
    fprintf(to, "</%s>", name);
}

void xml_print(FILE *to, const char *name, const char *text)
{
    if (text)
        xml_print_slice(to, name, slice_of_text(text));
}

void xml_print_number(FILE *to, const char *name, uint64_t number)
{
    fprintf(to, "<%s>%" PRIu64 "</%s>", name, number, name);
}

void xml_print_time(FILE *to, const char *name, uint64_t time_ms)
{
    char text[TIME_TEXT_BYTES];
    xml_print(to, name, time_print(time_ms / 1000, TIME_XML, text));
}

void xml_print_user(FILE *to, const char *name, const char *user)
{
    fprintf(to, "<%s>", name);
    xml_print(to, "ID", user);
    xml_print(to, "DisplayName", user);
    fprintf(to, "</%s>", name);
}
