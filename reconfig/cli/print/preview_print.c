#include "reconfig/cli/print/preview_print.h"

#include "reconfig/cli/print/estimate_print.h"
#include "reconfig/cli/print/proposal_print.h"

void preview_print(const struct admin *admin, const struct preview *preview)
{
    if (preview->estimate)
        change_estimate_print(preview->estimate, admin->call, stdout);
    else
        proposal_print(preview->shards, preview->proposal, stdout);
    problems_print(admin, preview->problems, preview->proposal ? preview->proposal->id : NULL,
                   preview->is_cached && !preview->denial);
}

void preview_print_json(const struct admin *admin, const struct preview *preview)
{
    struct json_writer json = json_begin_document(stdout);
    if (preview->proposal)
        proposal_print_json(&json, preview->proposal);
    if (preview->estimate)
        change_estimate_print_json(&json, preview->estimate, admin->call);
    problems_print_json(&json, "problems", admin->call, preview->problems);
    json_end_document(&json);
}
