/*
 * areg_clone(): a copy needs neither the seeds nor the files of its model.
 */
#include "calling.h"

#include "tests/unit/net/crypto/files.h"

static void open_on_first_host(const struct areg_keys *keys)
{
    char seed[LOCAL_SEEDS_BYTES];
    const char *seeds = local_hosts_seeds(hosts);
    snprintf(seed, sizeof seed, "%.*s", (int)strcspn(seeds, ","), seeds);
    areg_close(client);
    assert_ok(areg_open_with_keys(&client, seed, &(struct areg_options){.timeout_ms = PATIENCE_MS}, keys));
}

static void replace_by_clone(void)
{
    struct areg_client *model = client;
    assert_ok(areg_clone(&client, model));
    areg_close(model);
}

static void a_clone_works_when_the_seed_and_the_model_are_gone(void **)
{
    open_on_first_host(NULL);
    replace_by_clone(); /* before it has the cluster file */
    put_text(client, "k", "v");
    local_hosts_set_faults(hosts, 0, LOCAL_SILENT);
    replace_by_clone();
    assert_data(RUN(GET, "k"), "v");
    assert_int_equal(RUN(LIST, "")->count, 1);
}

static void a_clone_has_the_options_of_its_model(void **)
{
    struct areg_call *refused;
    areg_close(client);
    assert_ok(areg_open(&client, local_hosts_seeds(hosts), &(struct areg_options){.timeout_ms = 1, .inflight_max = 1}));
    set_faults(LOCAL_SILENT);
    replace_by_clone();
    struct areg_call *call = BEGIN(GET, "k");
    assert_int_equal(areg_call_begin(client, &REQUEST(GET, "k", .flags = AREG_CALL_LIMIT), &refused), AREG_EBUSY);
    assert_ok(areg_call_wait(client, call, 4000));
    assert_int_equal(finish(call), AREG_EUNAVAIL);
}

static void a_clone_has_the_keys_of_its_model_when_their_files_are_gone(void **)
{
    struct areg_client *without_ring;
    uint64_t stored_bytes;
    hosts = local_hosts_start_sealed("rs:3,1", "secret");
    write_file("ring", "key = \"%064x\";", 1);
    open_on_first_host(&(struct areg_keys){.secret = "secret", .values = "ring"});
    put_text(client, "old", "v");
    assert_ok(
        areg_open_with_keys(&without_ring, local_hosts_seeds(hosts), NULL, &(struct areg_keys){.secret = "secret"}));
    assert_int_equal(unlink("secret") | unlink("ring"), 0);
    local_hosts_set_faults(hosts, 0, LOCAL_SILENT);
    replace_by_clone();
    assert_data(RUN(GET, "old"), "v");
    RUN(CREATE, "new", DATA("v"));
    assert_int_equal(RUN(STAT, "new")->data_bytes, 1);
    RUN(QUEUE_PUSH, "q", DATA("job"));
    assert_data(RUN(QUEUE_TAKE, "q"), "job");
    local_hosts_set_faults(hosts, 0, 0);
    assert_ok(areg_stat(without_ring, "new", 3, NULL, NULL, &stored_bytes));
    assert_int_equal(stored_bytes, 1 + AREG_ENCRYPTION_BYTES);
    areg_close(without_ring);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WAITING(a_clone_works_when_the_seed_and_the_model_are_gone),
        WAITING(a_clone_has_the_options_of_its_model),
        cmocka_unit_test_teardown(a_clone_has_the_keys_of_its_model_when_their_files_are_gone, stop),
    };
    return cmocka_run_group_tests(tests, enter_directory, remove_directory);
}
