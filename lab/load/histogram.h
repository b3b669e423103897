/* The former place of core/histogram.h, until its last user is gone. */
#ifndef LAB_LOAD_HISTOGRAM_H
#define LAB_LOAD_HISTOGRAM_H

#include "core/histogram.h"

#endif
