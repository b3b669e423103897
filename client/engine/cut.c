/* Cuts a value into the fragments of a code, before its write begins. */
#include "client/engine/client.h"

#include "codec/checksum.h"
#include "codec/codec.h"

void client_cut_init(struct client_cut *cut, struct codec *codec, struct code code, struct slice value)
{
    cut->code.n = 0;
    cut->value_digest = checksum_value(value);
    if (!codec || codec_encode(codec, value, voters_all(code.n), cut->fragments) != AREG_OK)
        return;
    cut->code = code;
    for (unsigned i = 0; i < code.n; i++) {
        const bool is_copy = i > 0 && cut->fragments[i].at == cut->fragments[i - 1].at;
        cut->checksums[i] = is_copy ? cut->checksums[i - 1] : checksum_fragment(cut->fragments[i]);
    }
}

void client_cut_fini(struct client_cut *cut)
{
    for (unsigned i = 0; i < cut->code.n; i++)
        slice_unref(&cut->fragments[i]);
    cut->code.n = 0;
}
