#include "core/cluster/quorum.h"

#include "core/base/check.h"

unsigned quorum_majority(unsigned n)
{
    return n / 2 + 1;
}

unsigned quorum_coded(unsigned n, unsigned k)
{
    CHECK(k >= 1 && k <= n);
    return (n + k + 1) / 2;
}
