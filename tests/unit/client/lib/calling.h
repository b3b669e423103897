/*
 * For tests of calls: hosts with two decided pools, a handle, and the two ways to wait for a call.
 */
#ifndef TESTS_CALLING_H
#define TESTS_CALLING_H

#include "local_hosts.h"
#include "setting.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { SHARD_COUNT = 8 };     /* of each pool */
enum { PATIENCE_MS = 30000 }; /* no test waits so long unless it fails */

extern struct local_hosts *hosts;
extern struct areg_client *client;

/** Tests that begin so wait with areg_call_wait(). */
int start_waiting(void **state);
/** Tests that begin so wait with poll() on areg_fd(), and areg_call_next(). */
int start_polling(void **state);
int stop(void **state);
#define WAITING(test) cmocka_unit_test_setup_teardown(test, start_waiting, stop)
#define POLLING(test) {#test " (poll)", test, start_polling, stop, NULL}
#define BOTH_WAYS(test) WAITING(test), POLLING(test)

#define assert_ok(call) assert_int_equal(call, AREG_OK)

/* REQUEST(kind, key, more fields...) */
#define REQUEST(...) REQUEST_OF(__VA_ARGS__, .reserved = 0)
#define REQUEST_OF(name, text, ...)                                                                                    \
    ((struct areg_call_request){.kind = AREG_CALL_##name, .key = (text), .key_bytes = strlen(text), __VA_ARGS__})
#define DATA(text) .data = (text), .data_bytes = strlen(text)
#define BEGIN(...) begin(REQUEST(__VA_ARGS__))
/** Run a call until it pauses or ends with this error. It is lent until the next EXPECT(). */
#define EXPECT(error, ...) expect(error, REQUEST(__VA_ARGS__), __FILE__, __LINE__)
#define RUN(...) EXPECT(AREG_OK, __VA_ARGS__)

/** Replace `client`. Its timeout is longer than PATIENCE_MS. */
void reopen(uint32_t inflight_max);
void set_faults(unsigned faults);
struct areg_call *begin(struct areg_call_request request);
/** Wait until the call has paused or ended; returns its error. */
enum areg_error await(struct areg_call *call);
/** await(), and free the call. */
enum areg_error finish(struct areg_call *call);
struct areg_call *expect(enum areg_error error, struct areg_call_request request, const char *file, int line);
/** Let all calls work for this time, after which `call` must still be running. */
void assert_runs_for(struct areg_call *call, uint32_t time_ms);
/** Begin a call on hosts that drop writes, and return when its write has reached all of them. */
struct areg_call *begin_until_write(struct areg_call_request request);
/** Whether areg_fd() becomes readable within this time. */
bool is_readable(int wait_ms);
void assert_data(const struct areg_call *call, const char *text);

#endif
