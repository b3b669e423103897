/* Settings: precedence of sources, parsing, and errors with their origin. */
#include "server/daemon/settings.h"
#include "tests/unit/server/daemon/scratch.h"

static const char MINIMAL[] = "id = \"s1\"; data = \"d\"; genesis = \"/g\";";

/** Load from a file with this text and no other source. */
static enum areg_error load_text(void **state, const char *text, struct settings *settings, char why[CONF_WHY_BYTES])
{
    char path[SCRATCH_PATH_BYTES];
    scratch_write(*state, "aregd.conf", text);
    const struct settings_sources sources = {.file = scratch_path(*state, "aregd.conf", path)};
    return settings_load(settings, &sources, why);
}

/** The minimal settings and a line more are refused, for this reason, at the line where it stands. */
static void assert_refused(void **state, const char *line, const char *reason)
{
    char text[4096];
    char why[CONF_WHY_BYTES];
    struct settings settings;
    snprintf(text, sizeof text, "%s\n\n# a comment\n%s\n", MINIMAL, line);
    if (load_text(state, text, &settings, why) != AREG_EINVAL)
        fail_msg("accepted: %s", line);
    assert_contains(why, "aregd.conf:4: ");
    assert_contains(why, reason);
}

static void defaults_fill_what_is_not_given(void **state)
{
    struct settings settings;
    char why[CONF_WHY_BYTES];
    assert_int_equal(load_text(state, MINIMAL, &settings, why), AREG_OK);
    assert_string_equal(settings.id, "s1");
    assert_null(settings.listen);
    assert_int_equal(settings.sync, STORAGE_SYNC_BATCH);
    assert_int_equal(settings.quota_bytes, 0);
    assert_int_equal(settings.reserve_bytes, 256 << 20);
    assert_int_equal(settings.inflight_max, 4096);
    assert_int_equal(settings.scrub.every_s, 7 * 24 * 3600);
    assert_int_equal(settings.scrub.bytes_per_s, 20 << 20);
    assert_int_equal(settings.log_level, LOG_INFO);
    assert_int_equal(settings.log_format, LOG_TEXT);
    assert_string_equal(settings.texts[SETTING_STORAGE_SYNC].origin, "default");
    settings_fini(&settings);
}

static void every_setting_of_the_file_takes_effect(void **state)
{
    struct settings settings;
    char why[CONF_WHY_BYTES];
    static const char ALL[] = "id = \"host-7.b\"; listen = \"tcp://0.0.0.0:7601\"; data = \"/var/lib/areg\";\n"
                              "genesis = \"sub/genesis.conf\";\n"
                              "storage: { sync = \"none\"; quota = \"200 GiB\"; reserve = \"2 GB\"; };\n"
                              "limits: { inflight = 17; }; scrub: { every = \"Never\"; rate = \"1.5 MB/s\"; };\n"
                              "security: { curve = false; };\n"
                              "log: { level = \"debug\"; format = \"json\"; };\n";
    char genesis[SCRATCH_PATH_BYTES];
    assert_int_equal(load_text(state, ALL, &settings, why), AREG_OK);
    assert_string_equal(settings.id, "host-7.b");
    assert_string_equal(settings.listen, "tcp://0.0.0.0:7601");
    assert_string_equal(settings.data, "/var/lib/areg");
    assert_string_equal(settings.genesis, scratch_path(*state, "sub/genesis.conf", genesis));
    assert_int_equal(settings.sync, STORAGE_SYNC_NONE);
    assert_int_equal(settings.quota_bytes, UINT64_C(200) << 30);
    assert_int_equal(settings.reserve_bytes, 2000000000);
    assert_int_equal(settings.inflight_max, 17);
    assert_int_equal(settings.scrub.every_s, 0);
    assert_int_equal(settings.scrub.bytes_per_s, 1500000);
    assert_int_equal(settings.log_level, LOG_DEBUG);
    assert_int_equal(settings.log_format, LOG_JSON);
    assert_contains(settings.texts[SETTING_STORAGE_QUOTA].origin, "aregd.conf:3");
    settings_fini(&settings);
}

static void flags_win_over_the_environment_over_the_file(void **state)
{
    struct settings settings;
    char why[CONF_WHY_BYTES];
    char path[SCRATCH_PATH_BYTES];
    scratch_write(*state, "aregd.conf", "id = \"file\"; data = \"/file\"; genesis = \"/file\";");
    struct settings_sources sources = {.file = scratch_path(*state, "aregd.conf", path)};
    sources.flags[SETTING_DATA] = "flag";
    setenv("AREG_DATA", "environment", 1);
    setenv("AREG_GENESIS", "environment", 1);
    setenv("AREG_STORAGE_QUOTA", "3 KiB", 1);
    const enum areg_error error = settings_load(&settings, &sources, why);
    unsetenv("AREG_DATA");
    unsetenv("AREG_GENESIS");
    unsetenv("AREG_STORAGE_QUOTA");
    assert_int_equal(error, AREG_OK);
    assert_string_equal(settings.data, "flag");
    assert_string_equal(settings.texts[SETTING_DATA].origin, "--data");
    assert_string_equal(settings.genesis, "environment");
    assert_string_equal(settings.texts[SETTING_GENESIS].origin, "AREG_GENESIS");
    assert_string_equal(settings.id, "file");
    assert_int_equal(settings.quota_bytes, 3072);
    settings_fini(&settings);
}

static void unknown_names_are_refused_with_the_one_that_was_meant(void **state)
{
    assert_refused(state, "lsten = \"tcp://h:1\";", "unknown setting \"lsten\" (did you mean \"listen\"?)");
    assert_refused(state, "storge: { };", "(did you mean \"storage\"?)");
    assert_refused(state, "storage: { qouta = \"1 GiB\"; };", "unknown setting \"qouta\" (did you mean \"quota\"?)");
    assert_refused(state, "storage: { level = \"info\"; };", "unknown setting \"level\"");
    assert_refused(state, "log: { id = \"s1\"; };", "unknown setting \"id\"");
    assert_refused(state, "zzz = 1;", "unknown setting \"zzz\"");
}

static void values_of_a_wrong_type_are_refused(void **state)
{
    assert_refused(state, "listen = 7601;", "listen must be a text");
    assert_refused(state, "storage: { sync = true; };", "storage.sync must be a text");
    assert_refused(state, "storage: { quota = 1024; };", "storage.quota must be a text with a unit");
    assert_refused(state, "storage: { reserve = 2.5; };", "storage.reserve must be a text with a unit");
    assert_refused(state, "limits: { inflight = \"4096\"; };", "limits.inflight must be a whole number");
    assert_refused(state, "limits: { inflight = 4096.0; };", "limits.inflight must be a whole number");
    assert_refused(state, "security: { curve = \"false\"; };", "security.curve must be true or false");
    assert_refused(state, "security: { curve = 0; };", "security.curve must be true or false");
    assert_refused(state, "log: { level = 3; };", "log.level must be a text");
    assert_refused(state, "storage = \"x\";", "expected a group");
    assert_refused(state, "log = ( );", "expected a group");
}

static void values_that_mean_nothing_are_refused(void **state)
{
    assert_refused(state, "scrub: { every = \"7\"; };", "scrub.every must be \"never\", or a time of 1s or more");
    assert_refused(state, "scrub: { every = \"0\"; };", "scrub.every must be \"never\", or a time of 1s or more");
    assert_refused(state, "scrub: { rate = \"20\"; };", "scrub.rate must be a rate of 1 kB/s or more");
    assert_refused(state, "listen = \"127.0.0.1:7601\";",
                   "listen must have the form tcp://HOST:PORT, not \"127.0.0.1:7601\"");
    assert_refused(state, "listen = \"tcp://h:0\";", "listen must have the form");
    assert_refused(state, "storage: { sync = \"always\"; };", "storage.sync must be batch or none, not \"always\"");
    assert_refused(state, "storage: { quota = \"12 parsecs\"; };", "storage.quota must be a size");
    assert_refused(state, "storage: { quota = \"-1 GiB\"; };", "storage.quota must be a size");
    assert_refused(state, "storage: { quota = \"99999999999 TiB\"; };", "storage.quota must be a size");
    assert_refused(state, "storage: { reserve = \"\"; };", "storage.reserve must be a size");
    assert_refused(state, "limits: { inflight = 0; };", "limits.inflight must be 1 to 4096, not \"0\"");
    assert_refused(state, "limits: { inflight = 4097; };", "limits.inflight must be 1 to 4096");
    assert_refused(state, "limits: { inflight = -1; };", "limits.inflight must be 1 to 4096");
    assert_refused(state, "limits: { memory = \"1 MiB\"; };", "limits.memory must be 64 MiB or more");
    assert_refused(state, "log: { level = \"loud\"; };", "log.level must be error or warn or info or debug");
    assert_refused(state, "log: { format = \"xml\"; };", "log.format must be text or json");
}

static void numbers_that_libconfig_would_turn_into_others_are_refused(void **state)
{
    assert_refused(state, "limits: { inflight = 4294967300; };", "the number is too large");
    assert_refused(state, "limits: { inflight = 0x100000004; };", "the number is too large");
    assert_refused(state, "limits: { inflight = 99999999999999999999999; };", "the number is too large");
    assert_refused(state, "storage: { quota = 10737418240; };", "the number is too large");
    /* In comments and texts they are just digits. */
    struct settings settings;
    char why[CONF_WHY_BYTES];
    static const char TEXT[] = "id = \"s1\"; genesis = \"/g\"; # 4294967300\n"
                               "// 4294967300\n"
                               "/* \"\n4294967300 */ storage: { quota = \"4294967300\"; };\n"
                               "data = \"/a\\\" 4294967300\"; log: { };\n";
    assert_int_equal(load_text(state, TEXT, &settings, why), AREG_OK);
    assert_string_equal(settings.data, "/a\" 4294967300");
    assert_int_equal(settings.quota_bytes, UINT64_C(4294967300));
    settings_fini(&settings);
}

static void settings_of_later_versions_are_refused_not_ignored(void **state)
{
    assert_refused(state, "limits: { background = \"1 MiB/s\"; };", "limits.background is not supported");
}

static void the_metrics_are_served_on_loopback_unless_a_host_is_given(void **state)
{
    static const char *const GOOD[][2] = {{"9600", "tcp://127.0.0.1:9600"},   {":9600", "tcp://127.0.0.1:9600"},
                                          {"0", "tcp://127.0.0.1:*"},         {"*:9600", "tcp://0.0.0.0:9600"},
                                          {"[::1]:0", "tcp://[::1]:*"},       {"tcp://a.b:1", "tcp://a.b:1"},
                                          {"http://:1", "tcp://127.0.0.1:1"}, {"10.0.0.1:9600", "tcp://10.0.0.1:9600"}};
    static const char *const BAD[] = {"",    ":",       "a",     "a:",          "65536", "-1",
                                      "::1", "1.2.3:4", "a b:1", "https://a:1", "1/"};
    char address[ADDRESS_BYTES_MAX + 1];
    for (unsigned i = 0; i < sizeof GOOD / sizeof GOOD[0]; i++) {
        assert_null(settings_http_address(GOOD[i][0], address));
        assert_string_equal(address, GOOD[i][1]);
    }
    for (unsigned i = 0; i < sizeof BAD / sizeof BAD[0]; i++)
        assert_non_null(settings_http_address(BAD[i], address));
    assert_refused(state, "metrics: { listen = \"99999\"; };", "metrics.listen must have the form PORT or HOST:PORT");
}

static void security_settings_must_not_contradict_each_other(void **state)
{
    struct settings settings;
    char why[CONF_WHY_BYTES];
    assert_refused(state, "security: { curve = true; };", "security.curve = true needs a key for this host");
    assert_refused(state, "security: { allow = \"f\"; };", "security.allow needs a key for this host");
    assert_refused(state, "security: { curve = false; secret = \"f\"; };", "= false contradicts security.secret");
    assert_int_equal(load_text(state,
                               "id = \"s6\"; data = \"d\"; listen = \"tcp://c:1\"; join = [ \"tcp://a:1\", \"tcp://b:1/"
                               "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\" ];",
                               &settings, why),
                     AREG_EINVAL);
    assert_contains(why, "join with the key of a seed needs a key for this host");
}

static void a_key_for_the_entry_point_of_the_image_never_leaves_a_host_open(void **state)
{
    struct settings settings;
    char why[CONF_WHY_BYTES];
    setenv("AREG_SECURITY_SECRET_TEXT", "key", 1);
    const enum areg_error error = load_text(state, MINIMAL, &settings, why);
    unsetenv("AREG_SECURITY_SECRET_TEXT");
    assert_int_equal(error, AREG_EINVAL);
    assert_contains(why, "would be open to everybody");
}

static void key_files_lie_beside_the_settings_and_a_first_key_needs_a_restart(void **state)
{
    struct settings without;
    struct settings with;
    char why[CONF_WHY_BYTES];
    char text[512];
    char path[SCRATCH_PATH_BYTES];
    snprintf(text, sizeof text, "%s security: { secret = \"s1.secret\"; allow = \"allow.conf\"; };", MINIMAL);
    assert_int_equal(load_text(state, MINIMAL, &without, why), AREG_OK);
    assert_int_equal(load_text(state, text, &with, why), AREG_OK);
    assert_string_equal(with.secret, scratch_path(*state, "s1.secret", path));
    assert_string_equal(with.allow, scratch_path(*state, "allow.conf", path));
    assert_int_equal(settings_changed(&without, &with), SETTING_SECURITY_SECRET);
    assert_int_equal(settings_changed(&with, &without), SETTING_SECURITY_SECRET);
    settings_fini(&without);
    settings_fini(&with);
}

static void a_host_is_in_genesis_or_joins(void **state)
{
    struct settings settings;
    char why[CONF_WHY_BYTES];
    struct settings_sources sources = {0};
    assert_refused(state, "join = [ \"tcp://h:1\" ];", "a host starts with --genesis or with --join, not with both");
    assert_refused(state, "join = \"tcp://h:1\";", "must be an array of addresses");
    assert_refused(state, "join = [ \"h:1\" ];", "must have the form tcp://HOST:PORT");
    sources.flags[SETTING_ID] = "s6";
    sources.flags[SETTING_DATA] = "/tmp/none";
    sources.flags[SETTING_JOIN] = "tcp://a:1,tcp://b:1";
    assert_int_equal(settings_load(&settings, &sources, why), AREG_EINVAL);
    assert_contains(why, "a host that joins a cluster needs an address, --listen");
    sources.flags[SETTING_LISTEN] = "tcp://c:1";
    assert_int_equal(settings_load(&settings, &sources, why), AREG_OK);
    assert_null(settings.genesis);
    assert_string_equal(settings.join, "tcp://a:1,tcp://b:1");
    settings_fini(&settings);
    const char *const wrong[] = {"tcp://a:1,", "", "tcp://a:1,,tcp://b:1", "tcp://a:1 tcp://b:1"};
    for (unsigned i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        sources.flags[SETTING_JOIN] = wrong[i];
        assert_int_equal(settings_load(&settings, &sources, why), AREG_EINVAL);
        assert_contains(why, "--join: join must have the form");
    }
}

static void broken_files_are_told_with_their_line(void **state)
{
    assert_refused(state, "listen = ;", "syntax error");
    assert_refused(state, "id = \"again\";", "duplicate setting name");
    assert_refused(state, "@include \"other.conf\"", "cannot include");
    struct settings settings;
    char why[CONF_WHY_BYTES];
    const struct settings_sources missing = {.file = "/nonexistent/aregd.conf"};
    assert_int_equal(settings_load(&settings, &missing, why), AREG_EINVAL);
    assert_contains(why, "/nonexistent/aregd.conf: No such file");
    const struct settings_sources directory = {.file = "/tmp"};
    assert_int_equal(settings_load(&settings, &directory, why), AREG_EINVAL);
    assert_contains(why, "/tmp: Is a directory");
    const struct settings_sources endless = {.file = "/dev/zero"};
    assert_int_equal(settings_load(&settings, &endless, why), AREG_EINVAL);
    assert_contains(why, "/dev/zero: ");
}

static void what_must_be_given_is_asked_for(void **state)
{
    struct settings settings;
    char why[CONF_WHY_BYTES];
    assert_int_equal(load_text(state, "data = \"d\"; genesis = \"g\";", &settings, why), AREG_EINVAL);
    assert_string_equal(why, "no id: give --id ID, AREG_ID, or `id` in the settings file");
    assert_int_equal(load_text(state, "id = \"s1\"; genesis = \"g\";", &settings, why), AREG_EINVAL);
    assert_contains(why, "no data: give --data DIR");
    assert_int_equal(load_text(state, "id = \"s1\"; data = \"g\";", &settings, why), AREG_EINVAL);
    assert_contains(why, "no genesis: give --genesis FILE");
    assert_int_equal(load_text(state, "id = \"s 1\"; data = \"g\"; genesis = \"g\";", &settings, why), AREG_EINVAL);
    assert_contains(why, "aregd.conf:1: id must have 1 to 32 letters");
    assert_int_equal(load_text(state, "id = \"s1\"; data = \"\"; genesis = \"g\";", &settings, why), AREG_EINVAL);
    assert_contains(why, "data must not be empty");
}

static void only_what_needs_a_restart_counts_as_changed(void **state)
{
    struct settings before;
    struct settings after;
    char why[CONF_WHY_BYTES];
    char text[512];
    assert_int_equal(load_text(state, MINIMAL, &before, why), AREG_OK);
    snprintf(text, sizeof text, "%s storage: { quota = \"1 GiB\"; reserve = \"0\"; }; limits: { inflight = 5; };",
             MINIMAL);
    assert_int_equal(load_text(state, text, &after, why), AREG_OK);
    assert_int_equal(settings_changed(&before, &after), SETTING_COUNT);
    settings_fini(&after);
    snprintf(text, sizeof text, "%s listen = \"tcp://h:1\";", MINIMAL);
    assert_int_equal(load_text(state, text, &after, why), AREG_OK);
    assert_int_equal(settings_changed(&before, &after), SETTING_LISTEN);
    settings_fini(&after);
    settings_fini(&before);
}

static void a_reload_changes_the_settings_that_reload_and_no_other(void **state)
{
    struct settings running;
    struct settings loaded;
    char why[CONF_WHY_BYTES];
    assert_int_equal(load_text(state, MINIMAL, &running, why), AREG_OK);
    assert_int_equal(load_text(state,
                               "id = \"s2\"; data = \"d\"; genesis = \"g\"; scrub: { every = \"never\"; };"
                               "limits: { inflight = 5; memory = \"1 GiB\"; }; log: { level = \"debug\"; };",
                               &loaded, why),
                     AREG_OK);
    settings_reload(&running, &loaded);
    settings_fini(&loaded);
    assert_int_equal(running.inflight_max, 5);
    assert_int_equal(running.scrub.every_s, 0);
    assert_int_equal(running.memory_bytes, 512 << 20);
    assert_int_equal(running.log_level, LOG_INFO);
    assert_string_equal(running.id, "s1");
    settings_fini(&running);
}

static void every_setting_has_a_row_and_a_field_of_its_own(void **)
{
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        assert_true(SETTINGS[i].name && SETTINGS[i].help);
        assert_true(!SETTINGS[i].flag == !SETTINGS[i].value_name);
        for (unsigned j = 0; j < i && SETTINGS[i].unit != SETTING_AS_REFUSED; j++)
            assert_int_not_equal(SETTINGS[i].offset, SETTINGS[j].offset);
    }
}

static void a_path_may_begin_at_home_and_no_quota_needs_no_unit(void **state)
{
    struct settings settings;
    char why[CONF_WHY_BYTES];
    setenv("HOME", "/home/someone", 1);
    assert_int_equal(load_text(state, "id = s1; data = \"~/d\"; genesis = \"g\"; storage.reserve = 0;", &settings, why),
                     AREG_OK);
    assert_string_equal(settings.data, "/home/someone/d");
    assert_int_equal(settings.reserve_bytes, 0);
    settings_fini(&settings);
}

static void an_impossible_address_is_refused_with_the_cause(void **state)
{
    struct settings settings;
    char why[CONF_WHY_BYTES];
    assert_int_equal(load_text(state, "id = s1; data = d; genesis = g; listen = \"tcp://127.1:1\";", &settings, why),
                     AREG_OK);
    settings_fini(&settings);
    assert_refused(state, "listen = \"tcp://h:70000\";", "not \"tcp://h:70000\": an address ends with a port");
    assert_refused(state, "listen = \"tcp://300.1.1.1:1\";", "not \"tcp://300.1.1.1:1\": ");
    assert_refused(state, "join = [ \"tcp://h:1\", \"tcp://300.1.1.1:1\" ];", "tcp://300.1.1.1:1\": ");
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, scratch_create, scratch_destroy)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_reload_changes_the_settings_that_reload_and_no_other),
        CASE(every_setting_has_a_row_and_a_field_of_its_own),
        CASE(a_path_may_begin_at_home_and_no_quota_needs_no_unit),
        CASE(an_impossible_address_is_refused_with_the_cause),
        CASE(defaults_fill_what_is_not_given),
        CASE(every_setting_of_the_file_takes_effect),
        CASE(flags_win_over_the_environment_over_the_file),
        CASE(unknown_names_are_refused_with_the_one_that_was_meant),
        CASE(values_of_a_wrong_type_are_refused),
        CASE(values_that_mean_nothing_are_refused),
        CASE(numbers_that_libconfig_would_turn_into_others_are_refused),
        CASE(settings_of_later_versions_are_refused_not_ignored),
        CASE(the_metrics_are_served_on_loopback_unless_a_host_is_given),
        CASE(security_settings_must_not_contradict_each_other),
        CASE(a_key_for_the_entry_point_of_the_image_never_leaves_a_host_open),
        CASE(key_files_lie_beside_the_settings_and_a_first_key_needs_a_restart),
        CASE(a_host_is_in_genesis_or_joins),
        CASE(broken_files_are_told_with_their_line),
        CASE(what_must_be_given_is_asked_for),
        CASE(only_what_needs_a_restart_counts_as_changed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
