#include "gateway/s3/protocol/tags.h"

#include "core/text/utf8.h"

enum { KEY_LENGTH_MAX = 128, VALUE_LENGTH_MAX = 256 };

static bool next_word(struct slice *text, struct slice *word)
{
    const uint8_t *tab = text->bytes > 0 ? memchr(text->at, '\t', text->bytes) : NULL;
    if (!tab)
        return false;
    *word = slice_borrow(text->at, (size_t)(tab - text->at));
    *text = slice_borrow(tab + 1, text->bytes - word->bytes - 1);
    return true;
}

bool tags_next(struct slice *text, struct s3_tag *tag)
{
    return next_word(text, &tag->key) && next_word(text, &tag->value);
}

unsigned tags_count(struct slice text)
{
    unsigned count = 0;
    for (struct s3_tag tag; tags_next(&text, &tag);)
        count++;
    return count;
}

static bool has_tag(struct slice text, struct s3_tag wanted)
{
    for (struct s3_tag tag; tags_next(&text, &tag);)
        if (slice_equal(tag.key, wanted.key))
            return slice_equal(tag.value, wanted.value);
    return false;
}

bool tags_include(struct slice text, struct slice wanted)
{
    for (struct s3_tag tag; tags_next(&wanted, &tag);)
        if (!has_tag(text, tag))
            return false;
    return true;
}

/* ---------------------------------------------------------------- parsing */

/* The length counts characters. */
static bool is_word(const char *text, size_t length_max)
{
    size_t length = 0;
    for (const unsigned char *at = (const unsigned char *)text; *at; at++) {
        if (*at < ' ')
            return false;
        length += (*at & 0xC0) != 0x80;
    }
    return length <= length_max && utf8_is_valid(text, strlen(text)) && xml_can_hold(text);
}

enum s3_error tags_add(struct tags *tags, const char *key, const char *value)
{
    const struct slice new_key = slice_of_text(key);
    const struct slice new_value = slice_of_text(value);
    const size_t added_bytes = new_key.bytes + new_value.bytes + 2;
    struct slice rest = slice_of_text(tags->text);
    if (!key[0] || !is_word(key, KEY_LENGTH_MAX) || !is_word(value, VALUE_LENGTH_MAX) ||
        rest.bytes + added_bytes > TAGS_BYTES_MAX)
        return S3_BAD_TAG;
    char *place = tags->text;
    for (struct s3_tag tag; tags_next(&rest, &tag) && slice_compare(tag.key, new_key) <= 0;) {
        if (slice_equal(tag.key, new_key))
            return S3_BAD_TAG;
        place += tag.key.bytes + tag.value.bytes + 2;
    }
    memmove(place + added_bytes, place, strlen(place) + 1);
    memcpy(place, new_key.at, new_key.bytes);
    memcpy(place + new_key.bytes + 1, new_value.at, new_value.bytes);
    place[new_key.bytes] = place[added_bytes - 1] = '\t';
    tags->count++;
    return S3_OK;
}

enum s3_error tags_parse_header(struct tags *tags, const char *header)
{
    char pair[TAGS_BYTES_MAX];
    enum s3_error error = S3_OK;
    for (struct slice item; !error && list_next(&header, '&', &item);) {
        if (tags->count == OBJECT_TAG_COUNT_MAX || !text_copy(pair, sizeof pair, item))
            return S3_BAD_TAG;
        for (char *plus = pair; (plus = strchr(plus, '+'));)
            *plus = ' ';
        char *value = pair;
        char *key = strsep(&value, "=");
        error = uri_decode(key) && (!value || uri_decode(value)) ? tags_add(tags, key, value ? value : "") : S3_BAD_TAG;
    }
    return error;
}

enum s3_error tag_element_take(struct tag_element *element, const char *path, const char *text, struct tags *tags)
{
    if (text_is(path, "Tag/Key") && !element->has_key)
        return (element->has_key = text_copy(element->key, sizeof element->key, slice_of_text(text))) ? S3_OK
                                                                                                      : S3_BAD_TAG;
    if (text_is(path, "Tag/Value") && !element->has_value)
        return (element->has_value = text_copy(element->value, sizeof element->value, slice_of_text(text)))
                   ? S3_OK
                   : S3_BAD_TAG;
    if (!text_is(path, "Tag") || !element->has_key)
        return S3_BAD_XML;
    const enum s3_error error = tags_add(tags, element->key, element->has_value ? element->value : "");
    element->has_key = element->has_value = false;
    return error;
}

struct tagging {
    struct tags *tags;
    struct tag_element element;
};

static enum s3_error take_element(const char *path, const char *text, void *arg)
{
    struct tagging *tagging = arg;
    const char *inner = xml_below(path, "TagSet");
    if (!inner)
        return text_is(path, "TagSet") ? S3_OK : S3_BAD_XML;
    return tag_element_take(&tagging->element, inner, text, tagging->tags);
}

enum s3_error tags_parse_xml(struct tags *tags, struct slice document, unsigned count_max)
{
    struct tagging tagging = {.tags = tags};
    const enum s3_error error = xml_read(document, "Tagging", take_element, &tagging);
    return error || tags->count <= count_max ? error : S3_BAD_TAG;
}

void tags_print(FILE *to, struct slice text)
{
    fputs("<TagSet>", to);
    for (struct s3_tag tag; tags_next(&text, &tag);) {
        fputs("<Tag>", to);
        xml_print_slice(to, "Key", tag.key);
        xml_print_slice(to, "Value", tag.value);
        fputs("</Tag>", to);
    }
    fputs("</TagSet>", to);
}
