/* The former place of core/base/histogram.h, until its last user is gone. */
#ifndef LAB_LOAD_HISTOGRAM_H
#define LAB_LOAD_HISTOGRAM_H

#include "core/base/histogram.h"

#endif
