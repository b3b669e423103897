/*
 * LMDB's environment as a whole: how it is opened, and the disk space of its file. Results are LMDB's codes.
 */
#ifndef SERVER_STORE_STORE_LMDB_ENV_H
#define SERVER_STORE_STORE_LMDB_ENV_H

#include "server/store/store_lmdb_guard.h"

struct MDB_env;

/** LMDB's assertions go to `guard`, which is borrowed while the environment is open. `*env` is NULL after an error. */
int env_open(struct MDB_env **env, const struct store_options *options, struct guard *guard) MUST_USE;
/** Preallocate a range beyond the last page, between two commits. */
bool env_allocate(struct MDB_env *env, uint64_t from, uint64_t bytes) MUST_USE;
/** Likewise, give back what is beyond `bytes`. */
bool env_truncate(struct MDB_env *env, uint64_t bytes) MUST_USE;
/**
 * Whether the disk has no room for `bytes` more. LMDB reports a write that was cut short by a full disk as EIO; a
 * request for as much space tells the two apart.
 */
bool env_disk_is_full(struct MDB_env *env, uint64_t bytes);
/** After a commit has failed: leave nothing of it that looks like damage. False: LMDB takes no further commit. */
bool env_withdraw_commit(struct MDB_env *env, size_t commit);
/** The error for a result of LMDB, or an errno. */
enum areg_error env_error_of(int code);

#endif
