/*
 * Prints the results of simulations as text or JSON.
 */
#ifndef LAB_SIMULATOR_SIM_REPORT_H
#define LAB_SIMULATOR_SIM_REPORT_H

#include "lab/simulator/campaign.h"

/** One run. */
void sim_report_text(const struct sim_report *report, double seconds, FILE *to);
void sim_report_json(const struct sim_report *report, double seconds, FILE *to);
/** Many runs. */
void campaign_report_text(const struct campaign_result *result, FILE *to);
void campaign_report_json(const struct campaign_result *result, FILE *to);

#endif
