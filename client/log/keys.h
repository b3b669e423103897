/*
 * The keys of a log. The head has the log's name. Each other key is that name, a zero byte, one of these two words, and
 * numbers (docs/internals/log.md).
 */
#ifndef CLIENT_LOG_KEYS_H
#define CLIENT_LOG_KEYS_H

#define LOG_KEY_PART "part."
#define LOG_KEY_RECORD "record."

#endif
