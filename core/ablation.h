/*
 * Ablations: areg's optimizations of the paper's protocol. The simulator's build of the engines can switch each one
 * off, to measure its benefit; the protocol stays correct. In every other build SWITCHED_OFF() is the constant false.
 */
#ifndef CORE_ABLATION_H
#define CORE_ABLATION_H

enum ablation {
    ABLATION_ONE_ROUND_READ,    /* a read that finds its value on a quorum does not write it back */
    ABLATION_PIGGYBACKED_NEXT,  /* replies carry the successor, so reading it takes no extra round */
    ABLATION_CONFIRM,           /* entries below a confirmed tag are dropped, however large delta is */
    ABLATION_TWO_STEP_GET_DATA, /* get-data fetches all tags, but the fragments of only one value */
    ABLATION_ADOPT,             /* a transfer does not send a fragment that the member already has */
    ABLATION_DIRECT_TRANSFER,   /* hosts move registers among themselves, not by way of the admin's machine */
    ABLATION_COUNT,
};

#ifdef AREG_PLANTED

/** One bit for each optimization that is switched off; set by the simulator. */
extern unsigned ablations_active;
#define SWITCHED_OFF(ablation) ((ablations_active >> (ablation) & 1) != 0)

#else

#define SWITCHED_OFF(ablation) false

#endif

#endif
