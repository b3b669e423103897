#include "lab/report/report.h"

#include "core/text/json_writer.h"
#include "lab/program.h"
#include "lab/report/figure_spec.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* ---------------------------------------------------------------- the program */

/* The fallback without the folder areg_lab: import the package from Python's own search path. */
static const char by_name[] = "import sys\n"
                              "try:\n"
                              "    from areg_lab.program import main\n"
                              "except ImportError as error:\n"
                              "    print(f'areg-lab: {error}: to draw and compare, pip install the folder "
                              "python/ of areg', file=sys.stderr)\n"
                              "    sys.exit(4)\n"
                              "sys.exit(main(sys.argv[1:]))\n";

/* Returns 0 or an errno. `arguments` is a void pointer because posix_spawnp() lacks const, though it only reads
 * them. */
static int start(void *arguments, int input_fd, pid_t *pid)
{
    char *const *argv = arguments;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t none;
    sigemptyset(&none); /* the child must not inherit our blocked signals */
    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    int error = input_fd < 0 ? posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
                             : posix_spawn_file_actions_adddup2(&files, input_fd, STDIN_FILENO);
    if (!error)
        error = posix_spawnp(pid, argv[0], &files, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    return error;
}

int report_run_program(const char *const *words, int input_fd)
{
    char folder[PATH_MAX];
    unsigned count = 0;
    while (words[count])
        count++;
    const char **arguments = calloc(count + 4, sizeof arguments[0]);
    if (!arguments)
        return program_fail(AREG_ENOMEM, "out of memory");
    const bool has_folder = program_find_folder("python/areg_lab", "python/areg_lab", folder);
    const char *const program[] = {"python3", has_folder ? folder : "-c", by_name};
    const unsigned program_count = has_folder ? 2 : 3;
    memcpy(arguments, program, program_count * sizeof program[0]);
    memcpy(arguments + program_count, words, count * sizeof words[0]);
    pid_t pid;
    int status;
    const int error = start(arguments, input_fd, &pid);
    free(arguments);
    if (error)
        return program_fail(AREG_EUNAVAIL,
                            "cannot start python3: %s; to draw and compare, run: apt-get install python3-matplotlib",
                            strerror(error));
    while (waitpid(pid, &status, 0) < 0)
        if (errno != EINTR)
            return program_fail(AREG_EIO, "waitpid: %s", strerror(errno));
    return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_CODE_ERROR;
}

/* ---------------------------------------------------------------- figures */

/* Print as JSON the plots of a run, or the error in its experiment.cfg. */
static void print_wanted(struct json_writer *json, const char *run_dir)
{
    char path[PATH_MAX];
    char why[CONF_WHY_BYTES];
    char *plots = NULL;
    config_t conf;
    snprintf(path, sizeof path, "%s/experiment.cfg", run_dir);
    enum areg_error error = conf_open(&conf, path, why);
    if (!error) {
        error = figure_specs_read(config_root_setting(&conf), &plots, why);
        config_destroy(&conf);
    }
    json_begin_object(json, NULL);
    json_raw(json, "plots", plots ? plots : "[]");
    json_string(json, "problem", error ? why : "");
    json_end_object(json);
    free(plots);
}

int report_write(const struct report_order *order)
{
    const char **words = calloc(order->run_count + 6, sizeof words[0]);
    FILE *wanted = tmpfile();
    int exit_code = EXIT_CODE_ERROR;
    if (words && wanted) {
        unsigned count = 0;
        words[count++] = "draw";
        if (order->has_plots)
            words[count++] = "--plots";
        if (order->html_path) {
            words[count++] = "--page";
            words[count++] = order->html_path;
        }
        words[count++] = "--";
        memcpy(words + count, order->run_dirs, order->run_count * sizeof words[0]);
        struct json_writer json = json_writer_on(wanted);
        json_begin_array(&json, NULL);
        for (unsigned i = 0; i < order->run_count; i++)
            print_wanted(&json, order->run_dirs[i]);
        json_end_array(&json);
    }
    if (!words || !wanted || fflush(wanted) != 0 || ferror(wanted) || lseek(fileno(wanted), 0, SEEK_SET) != 0)
        program_fail(AREG_EIO, "cannot write a temporary file: %s", strerror(errno));
    else
        exit_code = report_run_program(words, fileno(wanted));
    if (wanted)
        fclose(wanted);
    free(words);
    return exit_code;
}
