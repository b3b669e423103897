#include "plant_find.h"

#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

struct sim_options plant_machine_options(uint32_t hardware_faults)
{
    return (struct sim_options){.seed = search_seed(),
                                .has_machines = true,
                                .hardware_faults = hardware_faults,
                                .code = code_plain(3, 1),
                                .host_count = 5,
                                .pool_count = 1,
                                .shard_count = 2,
                                .op_count = 32,
                                .value_bytes_max = 64,
                                .has_faults = true};
}

void plant_run_seeds(struct plant_finding *finding, const struct sim_options *options, uint64_t seed_count)
{
    for (uint64_t i = 0; i < seed_count && finding->report.broken[0] == 0; i++) {
        struct sim_options run = *options;
        run.seed += i;
        finding->seed = run.seed;
        sim_run(&run, &finding->report);
    }
}

void plant_assert_none_found(const struct sim_options *options, uint64_t seed_count)
{
    struct plant_finding finding = {0};
    plant_run_seeds(&finding, options, seed_count);
    if (finding.report.broken[0])
        fail_msg("seed %llu: %s: %s", (unsigned long long)finding.seed, finding.report.broken, finding.report.why);
}

/* Runs in a child process, because the bug may trigger an assertion. Returns false if no seed found the bug. */
static bool find(enum plant plant, const struct sim_options *options, unsigned seeds_needed, uint64_t *seed,
                 char how[SIM_NAME_BYTES])
{
    struct plant_finding *finding =
        mmap(NULL, sizeof *finding, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(finding != MAP_FAILED);
    fflush(stdout);
    const pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        const struct rlimit none = {0, 0};
        setrlimit(RLIMIT_CORE, &none);
        plant_set(plant);
        plant_run_seeds(finding, options, (uint64_t)PLANT_SAFETY * seeds_needed);
        _exit(0);
    }
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    *seed = finding->seed;
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        snprintf(how, SIM_NAME_BYTES, "%s", finding->report.broken);
    else
        snprintf(how, SIM_NAME_BYTES, "assertion");
    munmap(finding, sizeof *finding);
    return how[0] != 0;
}

unsigned plant_find_all(const struct sim_options *options, const unsigned seeds_needed[PLANT_COUNT])
{
    unsigned missed_count = 0;
#ifdef __SANITIZE_ADDRESS__
    skip(); /* A report of the sanitizer would only count as a find, so the other builds show as much. */
#endif
    printf("  %-24s %6s  %s\n", "planted", "seeds", "found by");
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++) {
        uint64_t seed;
        char how[SIM_NAME_BYTES];
        if (seeds_needed[plant] == 0)
            continue;
        const bool is_found = find(plant, options, seeds_needed[plant], &seed, how);
        missed_count += !is_found;
        printf("  %-24s %6llu  %s\n", plant_info(plant)->name, (unsigned long long)(seed - options->seed + 1),
               is_found ? how : "not found");
    }
    return missed_count;
}
