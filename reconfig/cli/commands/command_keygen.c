/* areg-reconfig keygen: makes key files. It needs no cluster, and never prints a secret. */
#include "client/lib/value_keys.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "net/crypto/key_file.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/print.h"

#include <limits.h>
#include <string.h>

static void print_key(const struct call *call, const struct key_pair *pair, const char *path)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    public_key_print(&pair->public, key);
    if (!call->flags.json) {
        puts(key);
        return;
    }
    struct json_writer json = json_begin_document(stdout);
    json_string(&json, "name", pair->name);
    json_string(&json, "key", key);
    json_text(&json, "file", path);
    json_end_document(&json);
}

static enum exit_code show_key(const struct call *call, const char *path)
{
    struct key_pair pair;
    char why[KEY_FILE_WHY_BYTES];
    const enum areg_error error = key_file_read(path, &pair, why);
    if (error)
        return call_fail_error(call, error, "%s", make_printable(why));
    print_key(call, &pair, path);
    key_pair_wipe(&pair);
    return EXIT_CODE_OK;
}

static enum exit_code make_key(const struct call *call, const char *name, const char *output)
{
    if (!name_is_valid(name, HOST_ID_BYTES_MAX))
        return call_fail_usage(call,
                               "NAME must have 1 to %d letters, digits, '-', '_' and '.', and begin with a letter or "
                               "digit; to choose the file, use -o FILE",
                               HOST_ID_BYTES_MAX);
    char default_path[HOST_ID_BYTES_MAX + sizeof ".secret"];
    snprintf(default_path, sizeof default_path, "%s.secret", name);
    const char *path = output ? output : default_path;
    char shown[PATH_MAX];
    snprintf(shown, sizeof shown, "%s", path);
    make_printable(shown);

    struct key_pair pair;
    char why[KEY_FILE_WHY_BYTES] = "the kernel supplies no random numbers, so no key was made";
    char key[PUBLIC_KEY_TEXT_BYTES];
    enum areg_error error = key_pair_generate(&pair, name);
    if (!error)
        error = key_file_write(path, &pair, why);
    if (!error) {
        print_key(call, &pair, path);
        call_say(call, "wrote %s; keep it private. To admit the key: areg-reconfig allow add %s %s --role ROLE", shown,
                 name, public_key_print(&pair.public, key));
    }
    key_pair_wipe(&pair);
    if (error == AREG_EBUSY)
        return call_fail(call, EXIT_CODE_ERROR,
                         "%s exists and is left as it is; choose another file with -o FILE, or show its public key: "
                         "areg-reconfig keygen --show %s",
                         shown, escape_shell_word(path).text);
    return error ? call_fail_error(call, error, "%s", make_printable(why)) : EXIT_CODE_OK;
}

static enum exit_code add_value_key(const struct call *call, const char *path)
{
    char why[VALUE_KEYS_WHY_BYTES];
    const enum areg_error error = value_keys_add(path, why);
    if (error)
        return call_fail_error(call, error, "%s", make_printable(why));
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_text(&json, "file", path);
        json_end_document(&json);
    }
    call_say(call, "added a key for values. Give the file only to the clients that share these values, as "
                   "security.values, or to gateways as --users-key. Keep a copy: without it, they cannot be read");
    return EXIT_CODE_OK;
}

static enum exit_code run_keygen(struct call *call)
{
    const char *output = NULL;
    bool shows = false;
    bool is_for_values = false;
    const struct flag flags[] = {
        {"output", 'o', FLAG_TEXT, &output, "FILE", "the key file to create (default: NAME.secret)", 0, 0},
        {"show", 0, FLAG_SWITCH, &shows, NULL, "print the public key of an existing key file", 0, 0},
        {"values", 0, FLAG_SWITCH, &is_for_values, NULL, "create or rotate a file of keys that encrypt values", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (shows + is_for_values + (output != NULL) > 1)
        return call_fail_usage(call, "give only one of --output, --show and --values; usage: areg-reconfig %s",
                               call->command->synopsis);
    if (shows)
        return show_key(call, call->words[0]);
    return is_for_values ? add_value_key(call, call->words[0]) : make_key(call, call->words[0], output);
}

const struct command command_keygen = {
    .name = "keygen",
    .synopsis = "keygen [FLAG...] NAME | --show FILE | --values FILE",
    .summary = "make a key for a client, an admin or a host",
    .text = "Make a key pair, write it to a file that only its owner can read, and print the public key. An existing\n"
            "file is never overwritten. Name a host's key after the host's id. No cluster is needed.\n\n"
            "With --values, create the file of keys with which clients encrypt values. If it exists, rotate its keys:\n"
            "the next key begins to encrypt, and all earlier keys still decrypt.",
    .examples = "  areg-reconfig allow add web $(areg-reconfig keygen web) --role write\n"
                "  areg-reconfig keygen s6 -o /etc/areg/host.secret\n"
                "  areg-reconfig keygen --show web.secret\n"
                "  areg-reconfig keygen --values app.values\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_keygen,
};
