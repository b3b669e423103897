/*
 * The gateway's planted bugs, like those of core/plant.h. They exist only in a program of the tests.
 */
#ifndef GATEWAY_S3_PROTOCOL_PLANT_H
#define GATEWAY_S3_PROTOCOL_PLANT_H

#ifdef AREG_S3_PLANTED
bool s3_is_planted(const char *name);
#define S3_PLANTED(name) s3_is_planted(name)
#else
#define S3_PLANTED(name) false
#endif

#endif
