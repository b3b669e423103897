/* The table of the hosts that the heartbeat talks to. */
#include "server/replica/contacts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void name_machine(struct cluster_settings *settings, const struct host_id *id, const char *machine)
{
    struct settings_field field = settings_field_of(FIELD_MACHINE);
    field.owner = settings_owner_of_host(id);
    snprintf(field.value, sizeof field.value, "%s", machine);
    assert_int_equal(cluster_settings_put(settings, &field), AREG_OK);
    settings->serial++;
}

static void the_neighbours_of_a_host_follow_the_names_of_machines_in_the_settings(void **)
{
    static struct contacts contacts = {.self = {"s1"}};
    struct config config = {.code = code_plain(3, 1),
                            .member_count = 3,
                            .members = {{{"s1"}, .address = "tcp://a:1"},
                                        {{"s2"}, .address = "tcp://a:2"},
                                        {{"s3"}, .address = "tcp://b:1"}}};
    uint8_t descriptor[CONFIG_ENCODED_BYTES_MAX];
    struct config_entry entry = {.descriptor =
                                     slice_borrow(descriptor, config_encode(&config, descriptor, sizeof descriptor))};
    struct cluster_settings settings = {0};
    struct contact_group group = {0};
    entry.id = config.id;
    contacts.settings = &settings;
    contacts_add_entry(&contacts, &entry, &group);
    assert_int_equal(group.neighbours.bits, 3);
    name_machine(&settings, &config.members[1].id, "c");
    name_machine(&settings, &config.members[2].id, "a");
    contacts_add_entry(&contacts, &entry, &group);
    assert_int_equal(group.neighbours.bits, 5);
    cluster_settings_fini(&settings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_neighbours_of_a_host_follow_the_names_of_machines_in_the_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
