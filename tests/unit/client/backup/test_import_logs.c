/*
 * The import of logs and queues, state by state. import_text.h explains the notation.
 */
#include "client/backup/holes.h"
#include "import_text.h"

#include <stdio.h>

#define ANOTHER "skipped L: the cluster has other records in a log"
#define AHEAD "skipped L: the cluster has later records or trims"
#define LATER_PARTS "skipped L: the cluster has later parts"
#define LACKS_PARTS "skipped L: the cluster lacks parts of this log that an earlier export has"
#define ENCRYPTED "skipped L: the cluster has another encrypted value"
#define IN_USE "skipped L: it has changed during the import"
#define ONLY_EARLIER "skipped L: it was not written, because its value is only in an earlier export"

/* ---------------------------------------------------------------- logs that are imported */

static const struct import_case continued[] = {
    {"", "L=a0(xy)", "L=a0(xy)", .counts = "values=1"},
    {"L=a0(x)", "L=a0(xy)", "L=a0(xy)", .counts = "values=1"},
    {"L=a0(xy)", "L=a0(xy)<0.1", "L=a0(xy)<0.1", .counts = "values=1"},
    {"L=a0(xy)", "L=a0(xy)", .counts = "kept=1"},
    {"L=a0(x)", "L#a0=a0(xy)! L=a1(z)", "L=a1(z) L#a0=a0(xy)!", .counts = "values=2"},
    {"L=a1(y) L#a0=a0(X)! L#X=x", "L#a0=a0(X)! L#X=x L=a1(y)", .counts = "kept=3"},
    {"L=-", "L#X=x L=a0(X)", "L=a0(X) L#X=x", .counts = "values=2"},
    {"L=- L#a0=- L#X=-", "L#a0=a0(X)! L#X=x L=a1(y)", "L=a1(y) L#a0=a0(X)! L#X=x", .counts = "values=3"},
    {"L=?", "L=a0(x)", "L=a0(x)", .counts = "values=1"},
    {"L=text", "L#a0=a0(x)! L=a1(y)", "L=a1(y) L#a0=a0(x)!", .counts = "values=2"},
    {"L=- L#b0=-", "L#a0=a0(x)! L=a1(y)", "L=a1(y) L#a0=a0(x)! L#b0=-", .counts = "values=2"},
    {"L=text L#Z=-", "L#X=x L=a0(X)", "L=a0(X) L#X=x L#Z=-", .counts = "values=2"},
    {"L=a0(x) L#Z=garbage", "L=a0(xy)", "L=a0(xy) L#Z=garbage", .counts = "values=1"},
    {"", "K=1 L#X=x L=a0(X) LL#Y=y LL=b0(Y) M=2", "K=1 L=a0(X) L#X=x LL=b0(Y) LL#Y=y M=2", .counts = "values=6"},
    {"", "L=a0(x)", "L=a0(x)", .counts = "values=1", .is_plain = true},
    {"L=a0(x)", "L=a0(xy)", "L=a0(xy)", .counts = "values=1", .is_plain = true},
    {"L=q:a0(x)", "L#a0=a0(xy)! L=q:a1(z)", "L=q:a1(z) L#a0=a0(xy)!", .counts = "values=2"},
    {"L=a1(y) L#a0=a0(x)!", "L#a0=~ L#a1=a1(yz)! L=a2(w)", "L=a2(w) L#a0=a0(x)! L#a1=a1(yz)!",
     .counts = "values=2 unchanged=1", .chain = FOLLOWS, .earlier_head = "a1(y)"},
    /* The export before this one had the cluster's log, which was then removed. */
    {"L=a1(y) L#a0=a0(x)!", "L#a0=- L=b0(z)", "L=b0(z) L#a0=-", .counts = "values=1", .chain = FOLLOWS,
     .earlier_head = "a1(y)"},
    {"L=a1(Y) L#a0=a0(x)! L#Y=y", "L#a0=- L#Y=- L=-", "L=- L#a0=- L#Y=-", .counts = "deleted=1", .chain = FOLLOWS,
     .earlier_head = "a1(Y)"},
    /* A compaction of the source has also dropped the tombstones of its parts. */
    {"L=a1(y) L#a0=a0(x)!", "L#=b0(z)", "L=b0(z) L#a0=-", "values=1", .chain = FOLLOWS, .earlier_head = "a1(y)"},
    {"L=a1(y) L#a0=a0(x)!", "L#=-", "L=- L#a0=-", "deleted=1", .chain = FOLLOWS, .earlier_head = "a1(y)"},
    {"L=text L#a0=-", "L=other", "L=other L#a0=-", .counts = "values=1"},
    {"L=text L#X=-", "L#X=x L=other", "L=other L#X=-", .counts = "values=1"},
    /* An empty value is not the same as none. */
    {"L= L#a0=-", "L=-", "L=- L#a0=-", .counts = "deleted=1"},
    {"L#a0=-", "L=", "L= L#a0=-", .counts = "values=1"},
    /* The head is lost, and the parts of the earlier export are intact. */
    {"L=? L#a0=a0(x)!", "L#a0=~ L=a1(y)", "L=a1(y) L#a0=a0(x)!", "values=1 unchanged=1", .chain = FOLLOWS},
};

static void a_log_is_created_or_continued(void **)
{
    RUN_CASES(continued);
}

static const struct import_case trimmed[] = {
    {"L=a2(z) L#a0=a0(X)! L#a1=a1(y)! L#X=x", "L#a0=- L#a1=a1(y)! L#X=- L=a2(z)<1.1",
     "L=a2(z)<1.1 L#a0=- L#a1=a1(y)! L#X=-", .counts = "values=1 kept=1"},
    /* A compaction of the source has dropped the tombstone. */
    {"L=a2(z) L#a0=a0(x)! L#a1=a1(y)!", "L#a1=a1(y)! L=a2(z)<1.1", "L=a2(z)<1.1 L#a0=- L#a1=a1(y)!",
     .counts = "values=1 kept=1"},
    {"", "L#a0=- L=a1(y)<1.1", "L=a1(y)<1.1 L#a0=-", .counts = "values=1"},
    /* A trim has come during the export. */
    {"L=- L#a0=-", "L#a0=a0(x)! L#a0=- L=a1(y)<1.1", "L=a1(y)<1.1 L#a0=-", .counts = "values=2"},
    {"", "L#a0=a0(x)! L#a0=- L=a1(y)<1.1", "L=a1(y)<1.1 L#a0=-", .counts = "values=2"},
    {"L=a1(y) L#a0=-", "L#a0=a0(x)! L#a0=- L=a1(yz)<1.1", "L=a1(yz)<1.1 L#a0=-", .counts = "values=2"},
    /* Only the cluster's former head needed this record. */
    {"L=a0(XY) L#Y=-", "L#X=- L#Y=y L=a0(XYz)<0.1", "L=a0(XYz)<0.1 L#X=- L#Y=y", .counts = "values=2"},
    /* Both sides have taken the same jobs. */
    {"L=q:a1(y)<1.1 L#a0=-", "L#a0=- L=q:a1(yz)<1.1", "L=q:a1(yz)<1.1 L#a0=-", .counts = "values=1"},
    /* The cluster's later trim stays. */
    {"L=a0(xy)<0.1", "L=a0(xyz)", "L=a0(xyz)<0.1", .counts = "values=1"},
    {"L=a0(xy)<0.1", "L=a0(xyz)<0.2", "L=a0(xyz)<0.2", .counts = "values=1"},
    {"L=a1(y)<1.1 L#a0=-", "L#a0=a0(x)! L=a1(yz)", "L=a1(yz)<1.1 L#a0=-", .counts = "values=1"},
    {"L=e:a0(xy)<0.1", "L=f:a0(xyz)", "L=e:a0(xyz)<0.1", .counts = "values=1", .has_value_keys = true},
    {"L=e:a0(xy)<0.1", "L=f:a0(xyz)<0.1", "L=f:a0(xyz)<0.1", .counts = "values=1", .has_value_keys = true},
    {"L=q:a0(xy)<0.1", "L=q:a0(xyz)", "L=q:a0(xyz)", .counts = "values=1"},
    {"L=a0(xy)<0.2", "L#=b0(zw)", "L=b0(zw)", .counts = "values=1", .chain = FOLLOWS, .earlier_head = "a0(xy)<0.2"},
    /* An old export has recorded holes as deletions. */
    {"L=a1(Y) L#a0=a0(X)! L#X=x L#Y=y L#Z=z", "L#a0=- L#X=- L#Y=- L#Z=- L=a1(Yw)",
     "L=a1(Yw) L#a0=a0(X)! L#X=x L#Y=y L#Z=-", .counts = "values=1"},
    {"L=a1(y) L#a0=a0(x)! L#Z=z", "L#a0=- L#Z=- L=~", "L=a1(y) L#a0=a0(x)! L#Z=-", .counts = "unchanged=1",
     .chain = FOLLOWS, .earlier_head = "a1(y)"},
    /* The cluster has trimmed what an earlier export had, and has dropped the tombstones. */
    {"L=a1(y)<1.1", "L#a0=~ L=a1(yz)", "L=a1(yz)<1.1", .counts = "values=1 unchanged=1", .chain = FOLLOWS},
    {"L=a0(Xy)<0.1", "L#X=~ L=a0(Xyz)", "L=a0(Xyz)<0.1", .counts = "values=1 unchanged=1", .chain = FOLLOWS},
    {"L=a0(Xy)<0.1", "L#X=~ L#Z=z L=a0(XyZ)", "L=a0(XyZ)<0.1 L#Z=z", .counts = "values=2 unchanged=1",
     .chain = FOLLOWS},
    {"L=a0(XY)<0.1 L#Y=y", "L#X=~ L#Y=~ L=a0(XYz)", "L=a0(XYz)<0.1 L#Y=y", .counts = "values=1 unchanged=2",
     .chain = FOLLOWS},
    {"L=a0(Xy)<0.1 L#X=-", "L#X=~ L=a0(Xyz)", "L=a0(Xyz)<0.1 L#X=-", .counts = "values=1 unchanged=1",
     .chain = FOLLOWS},
    {"L=a2(z)<2.1 L#a1=-", "L#a0=a0(x)! L#a1=- L=a2(zw)<2.1", "L=a2(zw)<2.1 L#a0=a0(x)! L#a1=-", .counts = "values=2"},
    {"L=q:a1(y)<1.1 L#a0=-", "L#a0=a0(x)! L=q:a1(y)<1.1", .counts = "kept=1"},
    {"L=q:a1(y)<1.1 L#a0=a0(x)!", "L#a0=a0(x)! L=q:a1(yz)", "L=q:a1(yz) L#a0=a0(x)!", .counts = "values=1 kept=1"},
    {"L=q:a1(y)<1.1", "L#a1=a1(yz)! L=q:a2(w)<1.1", "L=q:a2(w)<1.1 L#a1=a1(yz)!", .counts = "values=2"},
    {"L=q:a1(y)<1.1", "L#b0=b0(x)! L=q:b1(w)", "L=q:b1(w) L#b0=b0(x)!", .counts = "values=2", .chain = FOLLOWS,
     .earlier_head = "q:a1(y)<1.1"},
};

static void the_later_trim_counts_and_only_trimmed_registers_are_deleted(void **)
{
    RUN_CASES(trimmed);
}

static const struct import_case filled[] = {
    {"L=a1(y) L#a0=?", "L#a0=a0(x)! L=a1(y)", "L=a1(y) L#a0=a0(x)!", .counts = "values=1 kept=1"},
    {"L=a1(y) L#a0=-", "L#a0=a0(x)! L=a1(y)", "L=a1(y) L#a0=a0(x)!", .counts = "values=1 kept=1"},
    {"L=a1(Y) L#a0=- L#X=- L#Y=-", "L#a0=a0(X)! L#X=x L#Y=y L=a1(Y)", "L=a1(Y) L#a0=a0(X)! L#X=x L#Y=y",
     .counts = "values=3 kept=1"},
    {"L=a1(y) L#a0=a0(X)! L#X=-", "L#a0=~ L#X=x L=~", "L=a1(y) L#a0=a0(X)! L#X=x", .counts = "values=1 unchanged=2",
     .chain = FOLLOWS},
    {"L=a2(zw) L#a1=a1(y)!", "L#a0=a0(X)! L#X=x L#Z=z L=a1(y)", "L=a2(zw) L#a0=a0(X)! L#a1=a1(y)! L#X=x",
     .counts = "values=2 kept=1", .flags = KEEP},
    {"L=a2(z)<1.1", "L#a0=a0(X)! L#a1=a1(WY)! L#W=w L#X=x L#Y=y L=a2(z)", "L=a2(z)<1.1 L#a1=a1(WY)! L#Y=y",
     .counts = "values=2 kept=1", .flags = KEEP},
    /* A part that comes after a large record shows that the log needs another one. */
    {"L=a1(z) L#a0=- L#X=- L#Y=-", "L#X=x L#a0=a0(Y)! L#Y=y L=a1(z)", "L=a1(z) L#a0=a0(Y)! L#X=- L#Y=y",
     .counts = "values=2 kept=1"},
    {"L=a0(x)", "L#a0=a0(xy)! L=a1(z)", .counts = "kept=1", .flags = KEEP},
    {"L=text", "L#a0=a0(x)! L#X=x L=a1(y)", .counts = "kept=1", .flags = KEEP},
    {"L=b0(z)", "L#a0=a0(x)! L=a1(y)", .counts = "kept=1", .flags = KEEP},
    {"L=a0(Xy) L#X=x", "L#X=- L=a0(Xyz)<0.1", .counts = "kept=1", .flags = KEEP},
    {"L=-", "L#a0=a0(x)! L=a1(y)", "L=a1(y) L#a0=a0(x)!", .counts = "values=2", .flags = KEEP},
    {"L=a0(x)", "L#=~", .counts = "unchanged=1", .flags = KEEP | FORCE, .chain = FOLLOWS_OTHER,
     .earlier_head = "a0(xy)"},
};

static void holes_are_filled_also_in_a_log_that_is_kept(void **)
{
    RUN_CASES(filled);
}

static void an_import_that_fails_at_any_operation_can_be_repeated(void **)
{
    run_with_hardship(continued, COUNT_OF(continued), HARDSHIP_OUTAGE);
    run_with_hardship(trimmed, COUNT_OF(trimmed), HARDSHIP_OUTAGE);
    run_with_hardship(filled, COUNT_OF(filled), HARDSHIP_OUTAGE);
}

static void so_can_one_that_lacks_memory_or_is_interrupted(void **)
{
    const struct import_case cases[] = {
        {"L=a2(z) L#a0=a0(X)! L#a1=a1(Y)! L#X=x L#Y=y", "L#a0=- L#X=- L#Y=y L#a1=a1(Y)! L=a2(z)<1.0",
         .after = "L=a2(z)<1.0 L#a0=- L#a1=a1(Y)! L#X=- L#Y=y"},
        {"L=e:a0(Xy)<0.1", "L#X=~ L#Z=z L=f:a0(XyZ)", "L=e:a0(XyZ)<0.1 L#Z=z", .chain = FOLLOWS,
         .has_value_keys = true},
        {"L=a1(y) L#a0=a0(X)! L#X=x", "L#a0=- L#X=- L=a1(yw)", .after = "L=a1(yw) L#a0=a0(X)! L#X=x"},
        {"L=a1(Y) L#a0=- L#X=- L#Y=-", "L#a0=a0(X)! L#X=x L#Y=y L=a1(Y)", .after = "L=a1(Y) L#a0=a0(X)! L#X=x L#Y=y"},
        {"L=a0(x)", "L=text", NULL, .error = AREG_ESTALE, .said = ANOTHER},
    };
    run_with_hardship(cases, COUNT_OF(cases), HARDSHIP_MEMORY);
    run_with_hardship(cases, COUNT_OF(cases), HARDSHIP_TIMEOUT);
    run_with_hardship(&cases[3], 1, HARDSHIP_INTERRUPT);

#define EIGHT_PARTS "L#a1=a1(x)! L#a2=a2(x)! L#a3=a3(x)! L#a4=a4(x)! L#a5=a5(x)! L#a6=a6(x)! L#a7=a7(x)! L#a8=a8(x)!"
    const struct import_case many_holes = {"L=a9(z) L#a0=a0(x)!", EIGHT_PARTS " L=a9(z)",
                                           "L=a9(z) L#a0=a0(x)! " EIGHT_PARTS, .flags = KEEP};
    run_with_hardship(&many_holes, 1, HARDSHIP_MEMORY);
}

/* ---------------------------------------------------------------- logs that are skipped */

static void a_log_is_never_set_back_and_never_mixed_with_another(void **)
{
    static const struct import_case cases[] = {
        {"L=a0(xy)", "L=a0(x)", NULL, "skipped=1", AREG_ESTALE, .said = AHEAD},
        {"L=a0(xy)<0.1", "L=a0(xy)", NULL, "skipped=1", AREG_ESTALE, .said = AHEAD},
        {"L=a1(y) L#a0=a0(x)!", "L=a0(x)", NULL, "skipped=1", AREG_ESTALE, .said = LATER_PARTS},
        {"L=- L#a0=-", "L=a0(x)", NULL, "skipped=1", AREG_ESTALE, .said = LATER_PARTS},
        {"L=a0(x) L#a0=a0(x)!", "L=a0(x)", NULL, "skipped=1", AREG_ESTALE, .said = LATER_PARTS},
        {"L=a0(xy)", "L=a0(xzw)", NULL, "skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=a0(xy)", "L#a0=a0(xz)! L#a1=a1(v)! L=a2(w)", NULL, "skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=a1(y) L#a0=a0(x)!", "L#a0=a0(z)! L=a1(yw)", NULL, "kept=1 skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=a1(y) L#a0=a0(x)!", "L#a0=a0(z)! L=a1(y)", NULL, "kept=1 skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=a2(z) L#a0=a0(x)!", "L#a0=a0(v)! L#a1=a1(w)! L=a2(z)", NULL, "kept=1 skipped=1", AREG_ESTALE,
         .said = ANOTHER},
        {"L=b0(x)", "L=a0(xy)", NULL, "skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=- L#b0=b0(x)!", "L=a0(x)", NULL, "skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=a0(x) L#b0=b0(x)!", "L=a0(x)", NULL, "skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=a0(x) L#b0=b0(x)!", "L#=a0(x)", NULL, "skipped=1", AREG_ESTALE, ANOTHER, FORCE, FOLLOWS_OTHER,
         .earlier_head = "b1(y)"},
        {"L=a0(x) L#b0=b0(x)!", "L#=a0(xy)", NULL, "skipped=1", AREG_ESTALE, ANOTHER, .chain = FOLLOWS,
         .earlier_head = "b1(y)"},
        {"L=a0(x) L#b0=b0(x)!", "L#=a0(x)", NULL, "skipped=1", AREG_ESTALE, ANOTHER, .chain = FOLLOWS},
        {"L=? L#b0=b0(x)!", "L#=-", NULL, "skipped=1", AREG_ESTALE, ANOTHER, .chain = FOLLOWS, .earlier_head = "b1(y)"},
        {"L=a0(x)", "L=text", NULL, "skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=a0(x)", "L=-", NULL, "skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"A=0 L=a0(x)", "A=1 L=text", "A=1 L=a0(x)", "values=1 skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=a1(y) L#a0=a0(x)!", "L=text", NULL, "skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=text L#X=-", "L#X=x L=a0(X)", NULL, "skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=q:a1(y)<1.1 L#a0=-", "L#a0=a0(x)! L#a1=a1(y)! L=q:a2(z)", NULL, "skipped=1", AREG_ESTALE, .said = AHEAD},
        /* A skipped log still gets its missing records. */
        {"L=a1(Y) L#a0=a0(x)!", "L#a0=a0(z)! L#Y=y L=a1(Y)", "L=a1(Y) L#a0=a0(x)! L#Y=y", "values=1 kept=1 skipped=1",
         AREG_ESTALE, .said = ANOTHER},
        /* What the import has added to another log, or has brought back, is deleted again. */
        {"L=b0(z)", "L#a0=a0(x)! L=a1(y)", "L=b0(z) L#a0=-", "values=1 skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=b0(z) L#X=x", "L#X=x L=a0(X)", NULL, "kept=1 skipped=1", AREG_ESTALE, .said = ANOTHER},
        {"L=- L#a0=- L#a1=-", "L#a0=a0(x)! L=a1(y)", NULL, "values=1 skipped=1", AREG_ESTALE, .said = LATER_PARTS},
        {"L=- L#a1=-", "L#a0=a0(x)! L=a1(y)", "L=- L#a0=a0(x)! L#a1=-", "values=1 skipped=1", AREG_ESTALE,
         .said = LATER_PARTS},
        {"L=a1(yz)", "L#a0=a0(x)! L=a1(y)", "L=a1(yz) L#a0=a0(x)!", "values=1 skipped=1", AREG_ESTALE, .said = AHEAD},
        {"L=a0(Xyz) L#X=x", "L#X=- L=a0(Xy)<0.1", NULL, "skipped=1", AREG_ESTALE, .said = AHEAD},
        {"L=a0(xy)", "L=a0(x) M=b0(x)", "L=a0(xy) M=b0(x)", "values=1 skipped=1", AREG_ESTALE, .said = AHEAD},
    };
    RUN_CASES(cases);
}

static void a_log_that_needs_an_earlier_export_is_skipped(void **)
{
    static const struct import_case cases[] = {
        {"", "L#a0=~ L#a1=a1(y)! L=a2(z)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS, .chain = FOLLOWS},
        {"L#a0=-", "L#a0=~ L=a1(y)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS, .chain = FOLLOWS},
        {"L=a1(y)<0.1", "L#a0=~ L=a1(yz)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS, .chain = FOLLOWS},
        {"L=b1(y)<1.1", "L#a0=~ L=a1(z)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS, .chain = FOLLOWS},
        {"L=a0(x)", "L#Y=~ L#Z=z L=a0(xYZ)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS, .chain = FOLLOWS},
        {"L=a0(x)<0.1", "L#Y=~ L=a0(xY)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS, .chain = FOLLOWS},
        {"L=b0(x)<0.1", "L#Y=~ L=a0(Y)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS, .chain = FOLLOWS},
        {"L=a1(z)<0.1 L#a0=a0(xY)!", "L#a0=~ L#Y=~ L=a1(zw)", NULL, "unchanged=2 skipped=1", AREG_ESTALE, LACKS_PARTS,
         .chain = FOLLOWS},
        {"L=q:a0(Xy)<0.1", "L#X=~ L=q:a0(Xyz)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS,
         .chain = FOLLOWS},
        {"L=a0(x)", "L#a0=~ L=a1(z)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS, .chain = FOLLOWS},
        {"L=a0(xy)<0.1", "L#a0=~ L=a1(z)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS, .chain = FOLLOWS},
        /* The first reason is reported. */
        {"L=q:c1(y)<1.1", "L#a0=~ L#c0=c0(x)! L=q:c1(yz)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS,
         .chain = FOLLOWS},
        {"L=a0(x)<0.1", "L#Y=~ L#Z=z L=a0(xYZ)", "L=a0(x)<0.1 L#Z=w", "unchanged=1 skipped=1", AREG_ESTALE, IN_USE,
         .chain = FOLLOWS, .faults = {{ON_WRITE, "L#Z", .meanwhile = "L#Z=w"}}},
        {"L=a0(x)", "L#a0=a0(y)! L#a1=~ L=a2(z)", NULL, "unchanged=1 skipped=1", AREG_ESTALE, ANOTHER,
         .chain = FOLLOWS},
        /* The file has no value for the head. */
        {"", "L#=~", NULL, "unchanged=1", .chain = FOLLOWS, .earlier_head = "a0(x)"},
        {"", "L#=~", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, KEEP, FOLLOWS,
         .earlier_head = "a0(x)"},
        {"", "L#=~", NULL, "unchanged=1", .flags = KEEP | MORE, FOLLOWS, .earlier_head = "a0(x)"},
        {"", "L#a0=~ L=~", NULL, "unchanged=2 skipped=1", AREG_ESTALE, LACKS_PARTS, KEEP, FOLLOWS,
         .earlier_head = "a1(x)"},
        {"L=a0(xy)", "L#=~", NULL, "unchanged=1", .chain = FOLLOWS, .earlier_head = "a0(x)", .prefix = "L"},
        {"L=a0(x)", "L#=~", NULL, "unchanged=1", .flags = FORCE, FOLLOWS_OTHER, "a0(x)", .prefix = "L"},
        {"L=b0(x)", "L#=~", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, ONLY_EARLIER, FORCE, FOLLOWS_OTHER, "a0(x)",
         .prefix = "L"},
        /* Without a journal, --force vouches for the order. */
        {"L=a0(xy)", "L#=~", NULL, "unchanged=1", .flags = FORCE, FOLLOWS_OTHER, "a0(x)", .prefix = "L",
         .faults = {{ON_ALL, "L@*", AREG_EACCES}}},
        /* The file has neither a log nor a value here, so the cluster's log is not examined. */
        {"L=a0(xY) L#Z=z", "L=~old", NULL, "unchanged=1", .chain = FOLLOWS},
        {"L=a0(xY) L#Z=z", "L=?", NULL, "unreadable=1", .said = "unreadable L"},
        {"L=a0(x) L#Y=y", "L#Y=- L=?", NULL, "unreadable=1", .said = "unreadable L: the export could not read it"},
    };
    RUN_CASES(cases);
}

static void encrypted_logs_are_compared_as_far_as_the_value_keys_allow(void **)
{
    static const struct import_case cases[] = {
        {"", "L#a0=e:a0(x)! L=e:a1(y)", "L=e:a1(y) L#a0=e:a0(x)!", .counts = "values=2"},
        {"L=e:a1(y) L#a0=e:a0(x)!", "L#a0=e:a0(x)! L=e:a1(y)", .counts = "kept=2"},
        {"L=e:a0(x)", "L#=e:a0(xy)", NULL, "skipped=1", AREG_ESTALE, .said = ENCRYPTED},
        {"L=e:a0(x)", "L=e:a0(xy)", NULL, "skipped=1", AREG_ESTALE, .said = ENCRYPTED},
        {"L=e:a0(x)", "L=e:a0(x)", .counts = "values=1"},
        {"L=e:a0(x)", "L=e:a0(xy)~e:a0(x)", "L=e:a0(xy)", "values=1", .chain = FOLLOWS},
        {"L=d:a0(x)", "L=d:a0(xy)", "L=d:a0(xy)", .counts = "values=1"},
        {"L=e:a0(x)", "L#a0=e:a0(xy)! L=e:a1(z)", NULL, "skipped=1", AREG_ESTALE, .said = ENCRYPTED},
        {"L=e:a0(x)", "L#a0=e:a0(xy)! L=e:a1(z)", "L=e:a1(z) L#a0=e:a0(xy)!", "values=2", .chain = FOLLOWS,
         .earlier_head = "e:a0(x)"},
        {"L=a0(x)", "L#a0=e:a0(xy)! L=e:a1(z)", "L=a0(x) L#a0=e:a0(xy)!", "values=1 skipped=1", AREG_ESTALE,
         .said = ANOTHER},
        /* The same content under another value key. */
        {"L=e:a1(Y) L#a0=e:a0(x)! L#Y=e:y", "L#a0=f:a0(x)! L#Y=f:y L=f:a1(Y)", "L=f:a1(Y) L#a0=f:a0(x)! L#Y=f:y",
         "values=3", .has_value_keys = true},
        {"L=e:a1(y) L#a0=e:a0(x)!", "L#a0=f:a0(x)! L=f:a1(y)", "L=f:a1(y) L#a0=f:a0(x)!", "values=2", .chain = FOLLOWS,
         .earlier_head = "e:a1(y)"},
        {"L=e:a0(X) L#X=e:a0(x)", "L#X=f:a0(x) L=e:a0(X)", "L=e:a0(X) L#X=f:a0(x)", .counts = "values=1 kept=1"},
        {"L=e:a0(X) L#X=e:x", "L#X=f:x L=f:a0(X)", NULL, "kept=2", .flags = KEEP, .has_value_keys = true},
        {"L=e:a1(y) L#a0=x:a0(x)!", "L#a0=e:a0(x)! L=e:a1(y)", NULL, "kept=1 skipped=1", AREG_ESTALE,
         "other encrypted parts", .has_value_keys = true},
        {"L=e:a1(Y) L#a0=e:a0(x)! L#Y=e:y", "L#a0=x:a0(x)! L#Y=f:y L=e:a1(Y)", NULL, "kept=2 skipped=1", AREG_ESTALE,
         "other encrypted parts", .has_value_keys = true},
        /* Without the keys, a part that only the cluster has counts as trimmed only before another part. */
        {"L=e:a2(z) L#a0=e:a0(x)! L#a1=e:a1(y)!", "L#a1=e:a1(y)! L=e:a2(z)", .counts = "kept=2"},
        {"L=e:a2(z) L#a0=- L#a1=e:a1(y)!", "L#a1=~ L=e:a2(zw)", "L=e:a2(zw) L#a0=- L#a1=e:a1(y)!",
         "values=1 unchanged=1", .chain = FOLLOWS, .earlier_head = "e:a2(z)"},
        {"L=e:a1(Y) L#a0=- L#Y=y", "L#a1=e:a1(Y)! L#Y=~ L=e:a2(z)", "L=e:a2(z) L#a0=- L#a1=e:a1(Y)! L#Y=y",
         "values=2 unchanged=1", .chain = FOLLOWS, .earlier_head = "e:a1(Y)"},
        {"L#a0=e:a0(x)! L#a1=e:a1(y)!", "L#a1=e:a1(y)! L=e:a2(z)", NULL, "kept=1 skipped=1", AREG_ESTALE,
         .said = LATER_PARTS},
        {"L=e:a1(y) L#a0=e:a0(x)!", "L#=e:a1(y)", NULL, "skipped=1", AREG_ESTALE, .said = LATER_PARTS},
        {"L=e:b1(y) L#a0=- L#b0=e:b0(x)!", "L#b0=e:b0(x)! L=e:b1(y)", NULL, "kept=1 skipped=1", AREG_ESTALE,
         .said = LATER_PARTS},
        {"L=e:a1(Y) L#a0=e:a0(x)! L#Y=y", "L#Y=y L=e:a1(Y)", NULL, "kept=1 skipped=1", AREG_ESTALE,
         .said = LATER_PARTS},
        {"L=e:a1(Y) L#a0=- L#Y=y L#Z=-", "L#a0=e:a0(x)! L#Y=y L=e:a1(Y)", NULL, "kept=2 skipped=1", AREG_ECORRUPT,
         .said = "skipped L: the cluster lacks 1 of the registers of this encrypted log"},
    };
    RUN_CASES(cases);
}

/* ---------------------------------------------------------------- holes that remain */

static void holes_that_remain_are_reported_with_their_positions(void **)
{
    static const struct import_case cases[] = {
        {"", "L=a0(xY)", "L=a0(xY)", "values=1 skipped=1", AREG_ECORRUPT,
         .said = "the log lacks 1 of its registers, from position 2 on|areg log trim L --before 3\n"},
        {"", "L=a0(Xy)<0.1", "L=a0(Xy)<0.1", .counts = "values=1"},
        {"", "L=a0(xY)", "L=a0(xY)", "values=1", .flags = MORE},
        {"", "L=a0(xY)", "L=a0(xY)", "values=1 skipped=1", AREG_ECORRUPT, "lacks 1 of", .flags = KEEP | MORE},
        {"L=a0(xY)", "L=a0(x)", NULL, "kept=1 skipped=1", AREG_ECORRUPT, "lacks 1 of", .flags = KEEP},
        {"L=a0(xY)", "L#=~", NULL, "unchanged=1 skipped=1", AREG_ECORRUPT, "lacks 1 of", .chain = FOLLOWS},
        {"", "L#a1=a1(Y)! L=a3(z)", "L=a3(z) L#a1=a1(Y)!", "values=2 skipped=1", AREG_ECORRUPT,
         .said = "lacks 3 of its registers, from position 1 on|--before 196609\n"},
        {"L#a0=?", "L#a0=? L=a1(y)", "L=a1(y) L#a0=?", "values=1 unreadable=1 skipped=1", AREG_ECORRUPT,
         .said = "lacks 1 of"},
        {"", "L#a0=? L=a1(y)", "L=a1(y)", "values=1 unreadable=1 skipped=1", AREG_ECORRUPT, .said = "lacks 1 of"},
        {"", "L#a0=b0(X)! L=a1(y)", "L=a1(y) L#a0=b0(X)!", "values=2 skipped=1", AREG_ECORRUPT, .said = "lacks 1 of"},
        {"", "L#a0=a5(X)! L=a1(y)", "L=a1(y) L#a0=a5(X)!", "values=2 skipped=1", AREG_ECORRUPT, .said = "lacks 1 of"},
        {"", "L#a0=x:a0(x)! L=e:a1(y)", "L=e:a1(y) L#a0=x:a0(x)!", "values=2", .has_value_keys = true},
        {"", "L#a0=~ L=a1(y)", "L=a1(y)", "values=1 unchanged=1 skipped=1", AREG_ECORRUPT, "lacks 1 of", FORCE,
         .chain = FOLLOWS_OTHER},
        {"L=a1(y) L#a0=-", "L#a0=~ L=a1(yz)", "L=a1(yz) L#a0=-", "values=1 unchanged=1 skipped=1", AREG_ECORRUPT,
         "lacks 1 of", .chain = FOLLOWS},
        {"L=a1(Y) L#Y=-", "L#Y=y L=a1(Yz)", "L=a1(Yz) L#Y=y", "values=2 skipped=1", AREG_ECORRUPT,
         .said = "lacks 1 of"},
        {"L=a0(Xy)<0.1", "L#X=~ L=a0(XyZ)", "L=a0(XyZ)<0.1", "values=1 unchanged=1 skipped=1", AREG_ECORRUPT,
         "lacks 1 of", .chain = FOLLOWS},
        /* After a later part, the head must follow. */
        {"L=a0(x)<0.1", "L#Y=~ L#a0=a0(xY)! L=a1(z)", "L=a1(z)<0.1 L#a0=a0(xY)!", "values=2 unchanged=1 skipped=1",
         AREG_ECORRUPT, "lacks 1 of", .chain = FOLLOWS},
        {"L=a0(x)", "L#a0=a0(xY)! L#Y=~ L=a1(z)", "L=a1(z) L#a0=a0(xY)!", "values=2 unchanged=1 skipped=1",
         AREG_ECORRUPT, "lacks 1 of", .chain = FOLLOWS},
        {"L=a1(y) L#a0=a0(X)!", "L#a0=~ L#X=~ L=a1(yz)", NULL, "unchanged=2 skipped=1", AREG_ESTALE, LACKS_PARTS,
         .chain = FOLLOWS},
        {"L=b0(x)", "L#a0=a0(Y)! L#Y=~ L=a1(z)", "L=b0(x) L#a0=-", "values=1 unchanged=1 skipped=1", AREG_ESTALE,
         LACKS_PARTS, .chain = FOLLOWS},
        {"L=a0(x)", "L#Y=y L#Z=~ L=a0(xYZ)", "L=a0(x) L#Y=y", "values=1 unchanged=1 skipped=1", AREG_ESTALE,
         LACKS_PARTS, .chain = FOLLOWS},
        {"", "L=q:a0(Y)", "L=q:a0(Y)", "values=1 skipped=1", AREG_ECORRUPT,
         .said = "the queue lacks 1 of|give up their jobs|areg queue drop L 0\n"},
        {"L=a0(x) L#a0=a0(xy)!", "L=a0(x)", NULL, "kept=1 skipped=1", AREG_ECORRUPT, "the log has an older head",
         .flags = KEEP},
        {"L=a0(x)! L#a0=a0(x)! L#b5=b5(x)! L#a1=-", "L=a0(x)", "L=a0(x)! L#a0=a0(x)! L#a1=- L#b5=b5(x)!", "kept=1",
         .flags = KEEP},
        /* Positions beyond 32 bits, and more missing parts than are worth counting. */
        {"", "L=a70000(xY)<70000.1", "L=a70000(xY)<70000.1", "values=1 skipped=1", AREG_ECORRUPT,
         .said = "from position 4587520002 on|--before 4587520003\n"},
        {"", "L=a5000000001(x)<5000000000.0", "L=a5000000001(x)<5000000000.0", "values=1 skipped=1", AREG_ECORRUPT,
         .said = "lacks 1 of its registers, from position 327680000000001 on"},
        {"", "L=a5000000000(x)", "L=a5000000000(x)", "values=1 skipped=1", AREG_ECORRUPT,
         .said = "lacks 65537 of its registers, from position 1 on|--before 327680000000001\n"},
    };
    RUN_CASES(cases);
}

static void advice_names_a_log_only_if_a_shell_takes_the_name_as_it_is(void **)
{
    static const char *const rows[][2] = {{"a b~", "trim 'a b~' "},
                                          {"-a", "trim LOG "},
                                          {"a'b", "trim LOG "},
                                          {"a\037b", "trim LOG "},
                                          {"a\177b", "trim LOG "}};
    const struct holes holes = {.count = 1, .first = 1, .next = 2};
    char text[HOLES_TEXT_BYTES];
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        assert_non_null(strstr(holes_describe(&holes, text_slice(rows[i][0]), text), rows[i][1]));
    char name[100];
    memset(name, 'n', sizeof name);
    assert_non_null(strstr(holes_describe(&holes, slice_borrow(name, 99), text), "nnn --before 2"));
    assert_non_null(strstr(holes_describe(&holes, slice_borrow(name, 100), text), "trim LOG --before 2"));
}

static void a_log_may_have_more_parts_than_a_window(void **)
{
    char text[128];
    target_open(POOL_DECIDED);
    for (unsigned number = 0; number < 300; number++) {
        snprintf(text, sizeof text, "L#a%u=a%u(%c)!", number, number, number == 299 ? 'X' : 'x');
        store_text(text);
    }
    store_text("L=a300(y) L#b0=b0(Z)!");
    file_of(FULL_ID, 0, "L=a0(x)");
    assert_int_equal(import_file(KEEP), AREG_ECORRUPT);
    assert_said("lacks 1 of its registers, from position 19595265 on");
    assert_int_equal(target.op_counts[CLIENT_GET], 300 + 3); /* each needed part once, and the head thrice */
}

/* ---------------------------------------------------------------- clients, faults and damage */

static void a_log_in_use_keeps_what_its_clients_write(void **)
{
    static const struct import_case cases[] = {
        {"L=a0(x)", "L=a0(xy)", "L=a0(xz)", "skipped=1", AREG_ESTALE, IN_USE,
         .faults = {{ON_WRITE, "L", .meanwhile = "L=a0(xz)"}}},
        {"", "L=a0(x) M=a0(x)", "L=b0(z) M=a0(x)", "values=1 skipped=1", AREG_ESTALE, IN_USE,
         .faults = {{ON_WRITE, "L", .meanwhile = "L=b0(z)"}}},
        {"L=a0(x)", "L#a0=a0(xy)! L=a1(z)", "L=a0(x) L#a0=a0(xw)!", "skipped=1", AREG_ESTALE, IN_USE,
         .faults = {{ON_WRITE, "L#a0", .meanwhile = "L#a0=a0(xw)!"}}},
        {"", "L#a0=a0(x)! L#Y=~ L=a1(Y)", "L#a0=a0(w)!", "unchanged=1 skipped=1", AREG_ESTALE, LACKS_PARTS,
         .chain = FOLLOWS, .faults = {{ON_WRITE, "L#a0", .meanwhile = "L#a0=a0(w)!"}}},
        {"L=e:a0(x)", "L=e:a0(x)", "L=e:a0(xy)", "skipped=1", AREG_ESTALE, IN_USE,
         .faults = {{ON_WRITE, "L", .meanwhile = "L=e:a0(xy)"}}},
        /* A trim between the listing and a read. */
        {"L=a1(y) L#a0=a0(x)!", "L#a0=a0(x)! L=a1(y)", "L=a1(y)<1.1 L#a0=-", .counts = NULL, .flags = KEEP,
         .faults = {{ON_GET, "L", .passed_count = 1, .count = 1, .meanwhile = "L=a1(y)<1.1 L#a0=-"}}},
        {"L=a1(y) L#a0=a0(x)!", "L#a0=a0(x)! L=a1(y)", NULL, "values=1 kept=1",
         .faults = {{ON_GET, "L#a0", .count = 1, .meanwhile = "L#a0=-"}}},
        {"L=a1(y)<1.1 L#a0=a0(x)!", "L#a0=a0(x)! L=a1(y)<1.1", "L=a1(y)<1.1 L#a0=-", "kept=1",
         .faults = {{ON_GET, "L#a0", .count = 1, .meanwhile = "L#a0=-"}}},
        {"L=a1(y) L#a0=a0(x)!", "L=a1(y)", "L=a1(y) L#a0=-", "kept=1 skipped=1", AREG_ECORRUPT, "lacks 1 of", KEEP,
         .faults = {{ON_GET, "L#a0", .meanwhile = "L#a0=-"}}},
        /* The search for holes meets a later head. */
        {"", "L=a0(Xy)", "L=a0(Xy)<0.1", "values=1",
         .faults = {{ON_GET, "L", .passed_count = 2, .meanwhile = "L=a0(Xy)<0.1"}}},
        {"", "L=a0(Xy)", "L=b0(z)", "values=1", .faults = {{ON_GET, "L", .passed_count = 2, .meanwhile = "L=b0(z)"}}},
        {"", "L#X=? L=a0(X)", "L=-", "values=1 unreadable=1", .said = "unreadable",
         .faults = {{ON_GET, "L", .passed_count = 1, .meanwhile = "L=-"}}},
        {"L=a0(XY)", "L#Y=y L=a0(XY)", "L=a0(XY)<0.1 L#Y=y", "values=1 kept=1", .flags = KEEP,
         .faults = {{ON_GET, "L", .passed_count = 1, .meanwhile = "L=a0(XY)<0.1"}}},
        {"L=e:a0(X) L#X=x", "L#X=x L=e:a0(X)", "L=- L#X=-", "kept=2",
         .faults = {{ON_GET, "L", .passed_count = 1, .meanwhile = "L=- L#X=-"}}},
        /* A client has removed the log, and a compaction has dropped its tombstone. */
        {"L=a0(x)", "L=a0(xy)", "", "skipped=1", AREG_ESTALE, IN_USE,
         .faults = {{ON_WRITE, "L", .count = 1, .drops = true}}},
        /* A compaction is no client. */
        {"", "L=a0(x)", "L=a0(x)", "values=1", .faults = {{ON_WRITE, "L", .compacts = true}}},
        /* The listing shows a register whose write was abandoned. */
        {"L#X=x", "L#X=y L=a0(X)", "L=a0(X) L#X=y", "values=2", .faults = {{ON_GET, "L#X", .count = 1, .drops = true}}},
        {"L=e:a0(X) L#X=x", "L#X=x L=e:a0(X)", "L=e:a0(X)", "kept=1 skipped=1", AREG_ECORRUPT,
         "lacks 1 of the registers", KEEP, .faults = {{ON_GET, "L#X", .count = 1, .drops = true}}},
        {"L=a0(z) L#X=x", "L#X=y L=a0(zX)", "L=a0(z)", "kept=1", .flags = KEEP,
         .faults = {{ON_GET, "L#X", .count = 1, .drops = true}}},
        {"L=a0(z) L#X=x", "L#a0=a0(y)! L#X=y L=a1(X)", "L=a0(z)", "skipped=1", AREG_ESTALE, ANOTHER,
         .faults = {{ON_GET, "L#X", .count = 1, .drops = true}}},
    };
    RUN_CASES(cases);
}

static void faults_skip_a_log_or_fail_the_import(void **)
{
    static const struct import_case cases[] = {
        {"", "L#a0=a0(x)! L=a1(y) M=1", "M=1", "values=1 skipped=1", AREG_EACCES,
         "skipped L: ", .faults = {{ON_ALL, "L*", AREG_EACCES}}},
        {"L=a0(xy)", "L=a0(x)", NULL, "", AREG_EUNAVAIL, "cannot read L", .faults = {{ON_GET, "L", AREG_EUNAVAIL}}},
        {"L=a0(x)", "L=a0(xy)", "L=a0(xy)", "values=1", .faults = {{ON_GET, "L", AREG_EUNAVAIL, .count = 1}}},
        {"L=a0(x)", "L=a0(xy)", "L=a0(xy)", "values=1", .faults = {{ON_WRITE, "L", AREG_EUNAVAIL, .count = 1}}},
        {"L=a0(x)", "L=a0(xy)", "L=a0(xy)", "", AREG_EUNAVAIL, "its outcome is unknown",
         .faults = {{ON_WRITE, "L", AREG_EMAYBE, .count = 1}}},
        {"", "L#a0=a0(x)! L=a1(y)", NULL, "", AREG_EFULL, "cannot write L", .faults = {{ON_WRITE, "L#a0", AREG_EFULL}}},
        {"L=a1(y) L#a0=a0(x)!", "L=a1(y)", NULL, "kept=1", AREG_EUNAVAIL, "cannot read L", KEEP,
         .faults = {{ON_GET, "L#a0", AREG_EUNAVAIL}}},
        {"L=a0(x)", "L=text", NULL, "", AREG_EUNAVAIL, "cannot write L", .faults = {{ON_GET, "L", AREG_EUNAVAIL}}},
        {"L=?", "L=text", "L=text", .counts = "values=1"},
        {"L=a0(x)", "L=text", NULL, "kept=1", .flags = KEEP},
    };
    RUN_CASES(cases);
}

static void a_log_whose_head_is_damaged_is_skipped(void **)
{
    target_open(POOL_DECIDED);
    store_text("L=a0(Xy) L#X=x");
    file_begin(FULL_ID, (struct export_header){0}, "");
    file_add_text("L#X=-");
    const size_t offset = file.bytes.bytes;
    file_add_text("L=a0(Xy)<0.1 M#Y=y M=b0(Y)");
    file_end();
    file_damage(offset);
    assert_int_equal(import_file(0), AREG_ECORRUPT);
    assert_said("skipped L: the head of this log is in the damaged part");
    assert_stored("L=a0(Xy) L#X=x M=b0(Y) M#Y=y");
    assert_counts("values=2 damaged=1 skipped=1");
}

static void a_log_without_a_head_takes_no_record_of_the_next_log_or_pool(void **)
{
    static const char *const rows[][3] = {
        {"M=b0(Yz) M#Y=y", "L#X=x M#Y=- M=b0(Yz)<0.1", "L#X=x M=b0(Yz)<0.1 M#Y=-"},
        {"", "L#X=x p:L#Y=y p:L=a0(Y)", "L#X=x p:L=a0(Y) p:L#Y=y"},
        {"", "L#X=x p:L=a0(y)", "L#X=x p:L=a0(y)"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        target_open(POOL_DECIDED);
        target_add_pool("p", POOL_DECIDED);
        store_text(rows[i][0]);
        file_of(FULL_ID, 0, rows[i][1]);
        assert_int_equal(import_file(0), AREG_ESTALE);
        assert_said("skipped L: the head of this log is in the damaged part");
        assert_stored(rows[i][2]);
    }
}

static void a_head_is_kept_also_if_the_listing_has_no_sizes(void **)
{
    target_open(POOL_DECIDED);
    target.lists_no_sizes = true;
    store_text("L=a0(x)");
    file_begin(FULL_ID, (struct export_header){0}, "");
    file.flags = EXPORT_DECIDED;
    file_add_text("A=1 L=text");
    file_end();
    assert_int_equal(import_file(0), AREG_ESTALE);
    assert_stored("A=1 L=a0(x)");
}

static void a_value_under_a_key_that_no_log_can_have_is_overwritten(void **)
{
    const struct slice key = slice_borrow("a\0b", 3);
    __attribute__((cleanup(slice_unref))) struct slice earlier = value_of_text("a0(x)");
    target_open(POOL_DECIDED);
    const struct stored *stored = target_write(target_shard("", key), key, STORED_VALUE, value_of_text("a0(xy)"));
    file_begin(FULL_ID, (struct export_header){0}, "");
    file_add((struct export_record){EXPORT_PUT, key, .flags = EXPORT_DECIDED, .value = earlier});
    file_end();
    assert_int_equal(import_file(0), AREG_OK);
    assert_true(slice_equal(stored->value, earlier));
}

static void an_encrypted_value_that_is_too_large_for_a_head_is_overwritten(void **)
{
    const struct slice key = text_slice("k");
    size_t bytes = LOG_HEADER_BYTES;
    while (is_size_of_part(bytes))
        bytes *= 2;
    struct buffer *plain = buffer_create(bytes);
    memset(buffer_at(plain), 0, bytes);
    target_open(POOL_DECIDED);
    target_write(target_shard("", key), key, STORED_VALUE, sealed_with('e', slice_of(plain, 0, bytes)));
    file_begin(FULL_ID, (struct export_header){0}, "");
    file.flags = EXPORT_DECIDED;
    file_add_text("k=1");
    file_end();
    assert_int_equal(import_file(0), AREG_OK);
    assert_stored("k=1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_log_is_created_or_continued),
        cmocka_unit_test(the_later_trim_counts_and_only_trimmed_registers_are_deleted),
        cmocka_unit_test(holes_are_filled_also_in_a_log_that_is_kept),
        cmocka_unit_test(an_import_that_fails_at_any_operation_can_be_repeated),
        cmocka_unit_test(so_can_one_that_lacks_memory_or_is_interrupted),
        cmocka_unit_test(a_log_is_never_set_back_and_never_mixed_with_another),
        cmocka_unit_test(a_log_that_needs_an_earlier_export_is_skipped),
        cmocka_unit_test(encrypted_logs_are_compared_as_far_as_the_value_keys_allow),
        cmocka_unit_test(holes_that_remain_are_reported_with_their_positions),
        cmocka_unit_test(advice_names_a_log_only_if_a_shell_takes_the_name_as_it_is),
        cmocka_unit_test(a_log_may_have_more_parts_than_a_window),
        cmocka_unit_test(a_log_in_use_keeps_what_its_clients_write),
        cmocka_unit_test(faults_skip_a_log_or_fail_the_import),
        cmocka_unit_test(a_log_whose_head_is_damaged_is_skipped),
        cmocka_unit_test(a_log_without_a_head_takes_no_record_of_the_next_log_or_pool),
        cmocka_unit_test(a_head_is_kept_also_if_the_listing_has_no_sizes),
        cmocka_unit_test(a_value_under_a_key_that_no_log_can_have_is_overwritten),
        cmocka_unit_test(an_encrypted_value_that_is_too_large_for_a_head_is_overwritten),
    };
    return cmocka_run_group_tests(tests, NULL, free_all);
}
