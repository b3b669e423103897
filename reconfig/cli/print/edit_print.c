#include "reconfig/cli/print/edit_print.h"

#include "reconfig/cli/print/estimate_print.h"
#include "reconfig/cli/print/proposal_print.h"

void edit_print_plan(const struct edit *edit, bool is_kept)
{
    const struct call *call = edit->admin->call;
    if (!call->flags.json) {
        change_estimate_print(&edit->estimate, call, stdout);
        problems_print(edit->admin, &edit->problems, edit->is_apply ? edit->proposal.id : NULL, is_kept);
        return;
    }
    struct json_writer json = json_begin_document(stdout);
    if (edit->is_apply)
        proposal_print_json(&json, &edit->proposal);
    change_estimate_print_json(&json, &edit->estimate, call);
    problems_print_json(&json, "problems", call, &edit->problems);
    json_end_document(&json);
}
