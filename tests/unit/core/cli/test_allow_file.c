/* The allow-list as a file: what is accepted, how mistakes are reported, and that printing loses nothing. */
#include "core/cli/allow_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#define KEY_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define KEY_A_UPPER "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
#define KEY_B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define PEER_A(rest) "peers = (\n{ name = \"a\"; key = \"" KEY_A "\"; " rest " } );"

static enum areg_error read_text(const char *text, struct allow_list **list, char why[CONF_WHY_BYTES])
{
    char path[32];
    const int fd = memfd_create("allow", 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    const enum areg_error error = allow_file_read(path, list, why);
    close(fd);
    return error;
}

static struct allow_list *read_well(const char *text)
{
    char why[CONF_WHY_BYTES];
    struct allow_list *list;
    if (read_text(text, &list, why))
        fail_msg("%s", why);
    return list;
}

static void a_file_from_any_editor_is_read(void **)
{
    struct allow_list *list = read_well("\xef\xbb\xbf# keys\r\nclosed = true;\r\npeers = (\r\n"
                                        "{ name = \"s1\"; key = \"" KEY_B "\"; role = \"host\"; },\r\n"
                                        "{ name = \"web\"; key = \"" KEY_A_UPPER "\"; role = \"Write\";\r\n"
                                        "  prefix = [\"app/\", \"tmp/\"]; } );\r\n");
    assert_true(list->closing.is_closed);
    assert_int_equal(allow_next_version(list), 1);
    assert_int_equal(list->record_count, 2);
    assert_string_equal(list->records[0].name, "web");
    assert_true(grant_equal(&list->records[0].grant, &(struct grant){ROLE_WRITE, 2, {"app/", "tmp/"}}));
    assert_true(grant_equal(&list->records[1].grant, &(struct grant){.role = ROLE_HOST}));
    allow_unref(list);
}

static void a_mistake_is_reported_with_its_line(void **)
{
    static const char *const cases[][2] = {
        {"", "expected peers = ("},
        {"\npeers = { };", ":2: expected peers = ("},
        {"peer = ();", ":1: unknown setting \"peer\" (did you mean \"peers\"?)"},
        {"peers = ();\nclosed = \"true\";", ":2: \"closed\" must be true or false"},
        {"name = \"a\"; secret = \"" KEY_A "\";", ":1: this is a key file"},
        {"peers = ( \"a\" );", ":1: expected a group"},
        {"peers = ( { name = \"a\\n\"; key = \"" KEY_A "\"; } );", ":1: \"name\" must consist of"},
        {"peers = ( { name = \"a\"; key = \"" KEY_A "0\"; } );", ":1: the key of a must be 64"},
        {PEER_A(""), ":2: \"role\" is missing"},
        {PEER_A("role = \"open\";"), ":2: the role of a must be"},
        {PEER_A("role = \"writer\";"), "(did you mean \"write\"?)"},
        {PEER_A("role = \"read\"; prefx = \"a\";"), "(did you mean \"prefix\"?)"},
        {PEER_A("role = \"admin\"; prefix = \"a\";"), ":2: only the roles"},
        {PEER_A("role = \"read\"; prefix = \"\";"), ":2: a prefix must have 1 to 128 bytes"},
        {PEER_A("role = \"read\"; prefix = \"" KEY_B KEY_B "b\";"), ":2: a prefix must have 1 to 128 bytes"},
        {PEER_A("role = \"admin\"; holds = false;"), ":2: only the roles"},
        {PEER_A("role = \"read\"; holds = \"no\";"), ":2: \"holds\" must be true or false"},
        {PEER_A("role = \"read\"; prefix = [];"), ":2: \"prefix\" must have 1 to 8 entries"},
        {PEER_A("role = \"read\"; prefix = [1, 2, 3, 4, 5, 6, 7, 8, 9];"), "must have 1 to 8 entries"},
        {PEER_A("role = \"read\"; prefix = 1;"), ":2: \"prefix\" must be a text"},
        {PEER_A("role = \"read\"; },\n{ name = \"b\"; key = \"" KEY_A_UPPER "\"; role = \"read\";"),
         ":3: b has the same key as a in line 2"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char why[CONF_WHY_BYTES];
        struct allow_list *list = NULL;
        assert_int_equal(read_text(cases[i][0], &list, why), AREG_EINVAL);
        assert_null(list);
        if (!strstr(why, cases[i][1]) || strstr(why, KEY_A))
            fail_msg("case %zu: %s", i, why);
    }
}

static struct allow_list *print_and_read(const struct allow_list *list)
{
    char *text;
    size_t bytes;
    FILE *to = open_memstream(&text, &bytes);
    assert_true(allow_file_print(to, list));
    fclose(to);
    for (size_t i = 0; i < bytes; i++)
        assert_true(text[i] == '\n' || (text[i] >= ' ' && text[i] <= '~'));
    struct allow_list *again = read_well(text);
    free(text);
    return again;
}

static void a_printed_list_is_read_back_with_any_byte_in_a_prefix(void **)
{
    struct allow_record records[256] = {{.name = "s1", .grant.role = ROLE_HOST}};
    for (unsigned i = 1; i < 256; i++)
        records[i] = (struct allow_record){
            .key = {{(uint8_t)i}}, .name = "web", .grant = {ROLE_READ, 1 + i % 2, {{(char)i, 'a'}, "@include"}}};
    struct allow_list *list;
    assert_int_equal(allow_create(&list, records, 256, (struct allow_closing){.is_closed = true}), AREG_OK);
    struct allow_list *again = print_and_read(list);
    assert_true(slice_equal(list->encoded, again->encoded));
    allow_unref(again);
    allow_unref(list);
}

static void the_denial_of_holds_is_printed_and_read_also_as_the_last_release_prints_it(void **)
{
    const char *const texts[] = {PEER_A("role = \"read\"; holds = false;"),
                                 PEER_A("role = \"read\"; prefix = \"\\xffno-holds\";")};
    for (unsigned i = 0; i < 2; i++) {
        struct allow_list *list = read_well(texts[i]);
        struct allow_list *again = print_and_read(list);
        assert_true(grant_equal(&again->records[0].grant, &(struct grant){ROLE_READ, 1, {"\377no-holds"}}));
        allow_unref(again);
        allow_unref(list);
    }
}

static void removed_keys_are_not_printed(void **)
{
    const struct allow_record record = {.name = "web", .grant.role = ROLE_READ, .is_removed = true, .version = 1};
    struct allow_list *list;
    assert_int_equal(allow_create(&list, &record, 1, (struct allow_closing){0}), AREG_OK);
    struct allow_list *again = print_and_read(list);
    assert_int_equal(again->record_count, 0);
    assert_false(again->closing.is_closed);
    allow_unref(again);
    allow_unref(list);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_from_any_editor_is_read),
        cmocka_unit_test(a_mistake_is_reported_with_its_line),
        cmocka_unit_test(a_printed_list_is_read_back_with_any_byte_in_a_prefix),
        cmocka_unit_test(the_denial_of_holds_is_printed_and_read_also_as_the_last_release_prints_it),
        cmocka_unit_test(removed_keys_are_not_printed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
