/* The fragments of a value, and the pieces of a decoded one. */
#include "client/dap/ask.h"

void coded_value_move(struct coded_value *to, struct coded_value *from)
{
    to->entry = from->entry;
    lineage_set(&to->lineage, lineage_slice(&from->lineage));
    to->present = from->present;
    to->summed = from->summed;
    for (uint32_t bits = from->present.bits; bits; bits &= bits - 1) {
        const unsigned i = (unsigned)__builtin_ctz(bits);
        to->fragments[i] = from->fragments[i];
        to->checksums[i] = from->checksums[i];
    }
    from->present = from->summed = (struct voters){0};
}

void coded_value_drop(struct coded_value *value, struct voters members)
{
    for (uint32_t bits = voters_common(value->present, members).bits; bits; bits &= bits - 1)
        slice_unref(&value->fragments[__builtin_ctz(bits)]);
    value->present = voters_minus(value->present, members);
}

void coded_value_fini(struct coded_value *value)
{
    coded_value_drop(value, value->present);
}

void pieces_drop(struct slice *pieces, unsigned *count)
{
    for (unsigned i = 0; i < *count; i++)
        slice_unref(&pieces[i]);
    *count = 0;
}
