/*
 * The objects of libareg.so, in the object pool "media" of the cluster in argv[1].
 */
#include <areg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define MUST(claim) must(claim, #claim, __LINE__)
#define NAME(text) text, strlen(text)

enum { MIB = 1 << 20, PIECE_BYTES = 4 * MIB, LARGE_BYTES = 5 * PIECE_BYTES + 123, LIST_BYTES = 256 };

static struct areg_client *client;
static unsigned char large[LARGE_BYTES];
static unsigned char found[LARGE_BYTES + 1];

static void must(bool holds, const char *claim, int line)
{
    if (holds)
        return;
    fprintf(stderr, "line %d: %s: %s\n", line, claim, client ? areg_detail(client) : "");
    _exit(1);
}

static struct areg_object *written(const char *name, size_t bytes)
{
    struct areg_object *object;
    MUST(areg_object_create(client, NAME(name), NULL, &object) == AREG_OK);
    MUST(areg_object_write(object, large, bytes) == AREG_OK);
    return object;
}

static void put(const char *name, size_t bytes)
{
    struct areg_object *object = written(name, bytes);
    MUST(areg_object_commit(object, NULL) == AREG_OK);
    areg_object_close(object);
}

static void expect(const char *name, size_t bytes)
{
    struct areg_object *object;
    size_t read_bytes;
    MUST(areg_object_open(client, NAME(name), NULL, &object) == AREG_OK);
    MUST(areg_object_info(object)->bytes == bytes);
    MUST(areg_object_read(object, 0, found, sizeof found, &read_bytes) == AREG_OK);
    MUST(read_bytes == bytes && memcmp(found, large, bytes) == 0);
    areg_object_close(object);
}

static uint64_t collect(uint32_t flags)
{
    uint64_t bytes;
    MUST(areg_object_collect(client, NULL, 0, &(struct areg_object_options){.flags = flags}, &bytes) == AREG_OK);
    return bytes;
}

static bool add_name(const struct areg_object_info *info, void *arg)
{
    const size_t used = strlen(arg);
    snprintf((char *)arg + used, LIST_BYTES - used, "%.*s ", (int)info->name_bytes, (const char *)info->name);
    return true;
}

static bool lists(struct areg_object_query query, const char *names)
{
    char listed[LIST_BYTES] = "";
    MUST(areg_object_list(client, &query, add_name, listed) == AREG_OK);
    return strcmp(listed, names) == 0;
}

static void every_size_returns_and_a_replaced_object_lasts_until_it_is_collected(void)
{
    const size_t sizes[] = {0, 1, MIB / 4, MIB / 4 + 1, PIECE_BYTES, PIECE_BYTES + 1, LARGE_BYTES};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        put("a", sizes[i]);
        expect("a", sizes[i]);
    }
    MUST(collect(0) == 0);
    MUST(collect(AREG_OBJECT_NOW) == MIB / 4 + 2 * PIECE_BYTES + 2);
    struct areg_object *old;
    size_t bytes;
    MUST(areg_object_open(client, NAME("a"), NULL, &old) == AREG_OK);
    put("a", 1);
    const uint64_t before = areg_counter(client, AREG_COUNT_BYTES_RECEIVED);
    MUST(areg_object_read(old, PIECE_BYTES, found, 1, &bytes) == AREG_OK && found[0] == large[PIECE_BYTES]);
    MUST(areg_counter(client, AREG_COUNT_BYTES_RECEIVED) - before < 2 * (uint64_t)PIECE_BYTES);
    MUST(collect(AREG_OBJECT_NOW) == LARGE_BYTES);
    MUST(areg_object_read(old, 0, found, 1, &bytes) == AREG_ESTALE);
    areg_object_close(old);
    MUST(areg_object_delete(client, NAME("a"), NULL) == AREG_OK);
    MUST(areg_object_delete(client, NAME("a"), NULL) == AREG_ENOTFOUND);
}

static void only_a_commit_whose_condition_holds_changes_the_object(void)
{
    put("b", 2);
    struct areg_object *object = written("b", LARGE_BYTES);
    MUST(areg_object_commit(object, &(struct areg_object_options){.flags = AREG_OBJECT_IF_ABSENT}) == AREG_ESTALE);
    expect("b", 2);
    MUST(areg_object_commit(object, NULL) == AREG_OK);
    areg_object_close(object);
    object = written("b", 3);
    MUST(areg_object_commit(object, &(struct areg_object_options){.flags = AREG_OBJECT_HAS_SIZE, .size_bytes = 4}) ==
         AREG_EINVAL);
    areg_object_close(object);
    object = written("b", PIECE_BYTES + 1);
    collect(AREG_OBJECT_ABORT_UPLOADS);
    MUST(areg_object_commit(object, NULL) == AREG_ECANCELED);
    areg_object_close(object);
    areg_object_close(written("b", LARGE_BYTES));
    collect(0);
    expect("b", LARGE_BYTES);
}

static void each_kind_of_update_ends_the_condition_unchanged(void)
{
    const struct areg_object_options updates[] = {
        {.metadata = "m", .metadata_bytes = 1}, {.label = "l", .label_bytes = 1}, {.flags = AREG_OBJECT_TOUCH}};
    for (size_t i = 0; i < sizeof updates / sizeof *updates; i++) {
        struct areg_object *old;
        put("u", 1);
        MUST(areg_object_open(client, NAME("u"), NULL, &old) == AREG_OK);
        struct areg_object_options options = {.struct_bytes = sizeof options, .unchanged = areg_object_info(old)};
        MUST(areg_object_update(client, NAME("u"), &options) == AREG_OK);
        MUST(areg_object_update(client, NAME("u"), &updates[i]) == AREG_OK);
        MUST(areg_object_update(client, NAME("u"), &options) == AREG_ESTALE);
        MUST(areg_object_delete(client, NAME("u"), &options) == AREG_ESTALE);
        struct areg_object *object = written("u", 2);
        MUST(areg_object_commit(object, &options) == AREG_ESTALE);
        areg_object_close(object);
        expect("u", 1);
        options.struct_bytes = 0; /* The struct of an older program ends before that field. */
        MUST(areg_object_delete(client, NAME("u"), &options) == AREG_OK);
        areg_object_close(old);
    }
}

static void put_part(const struct areg_upload *upload, uint32_t number, size_t offset, size_t bytes)
{
    struct areg_object *part;
    MUST(areg_upload_part(client, upload, number, NULL, &part) == AREG_OK);
    MUST(areg_object_write(part, large + offset, bytes) == AREG_OK && areg_object_commit(part, NULL) == AREG_OK);
    areg_object_close(part);
}

static void parts_become_one_object_and_other_attempts_become_garbage(void)
{
    struct areg_upload upload = {.name = "c", .name_bytes = 1};
    MUST(areg_upload_begin(client, &upload, NULL) == AREG_OK);
    put_part(&upload, 1, 1, 1);
    put_part(&upload, 3, PIECE_BYTES + 1, MIB);
    put_part(&upload, 2, 0, 0);
    put_part(&upload, 1, 0, PIECE_BYTES + 1);
    MUST(collect(AREG_OBJECT_NOW) == 0);
    MUST(areg_upload_complete(client, &upload, NULL, 0, NULL) == AREG_OK);
    MUST(areg_upload_complete(client, &upload, NULL, 0, NULL) == AREG_OK);
    MUST(areg_upload_abort(client, &upload, NULL) == AREG_ENOTFOUND);
    MUST(collect(0) <= 1); /* Hosts may have been faster. */
    expect("c", PIECE_BYTES + 1 + MIB);
}

static void a_listing_shows_each_directory_that_has_an_object_once(void)
{
    const char *names[] = {"d/1", "d/2", "d/x/3", "e/1", "f"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        put(names[i], 1);
    MUST(areg_object_delete(client, NAME("e/1"), NULL) == AREG_OK);
    struct areg_object_query query = {.delimiter = "/", .delimiter_bytes = 1};
    MUST(lists((struct areg_object_query){.limit = 4}, "b c d/1 d/2 "));
    MUST(lists(query, "b c d/ f "));
    query.prefix = "d/";
    query.prefix_bytes = 2;
    query.start = "d/2";
    query.start_bytes = 3;
    MUST(lists(query, "d/2 d/x/ "));
    query.flags = AREG_OBJECT_AFTER;
    MUST(lists(query, "d/x/ "));
}

int main(int argc, char **argv)
{
    struct areg_object *object;
    for (size_t i = 0; i < sizeof large; i++)
        large[i] = (unsigned char)(i ^ i / UINT8_MAX ^ i / MIB);
    MUST(argc == 2 && areg_open(&client, argv[1], NULL) == AREG_OK);
    MUST(areg_object_create(client, NAME("a"), NULL, &object) == AREG_EINVAL);
    MUST(areg_use_pool(client, "media") == AREG_OK);
    MUST(areg_put(client, NAME("na"), "", 0, NULL, NULL) == AREG_EINVAL);
    every_size_returns_and_a_replaced_object_lasts_until_it_is_collected();
    only_a_commit_whose_condition_holds_changes_the_object();
    each_kind_of_update_ends_the_condition_unchanged();
    parts_become_one_object_and_other_attempts_become_garbage();
    a_listing_shows_each_directory_that_has_an_object_once();
    put("g", 1);
    areg_object_close(written("g", LARGE_BYTES)); /* for the hosts to collect */
    areg_close(client);
    return 0;
}
