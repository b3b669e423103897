package areg

import "time"

// An Option changes a call. Each call names the options that it takes,
// and fails with [ErrInvalid] if it gets another one.
type Option struct {
	name  string
	value any
}

// TTL makes a key expire. A write without it removes the key's TTL.
func TTL(ttl time.Duration) Option { return Option{"ttl", duration(ttl)} }

// If writes only if the key has this tag, which may be [Absent] for a put.
// Otherwise the error is [ErrStale].
func If(tag Tag) Option { return Option{"if", tag} }

// Values makes a listing include the values.
func Values() Option { return Option{"values", true} }

// AfterKey begins a listing behind this key.
func AfterKey(key string) Option { return Option{"after", key} }

// Limit is the largest number of entries in a page (default and maximum: 1,000).
func Limit(count int) Option { return Option{"limit", count} }

// Wait limits how long a call waits for a lock, a lease, a job or a record.
// With 0, the call does not wait.
func Wait(limit time.Duration) Option { return Option{"wait", duration(limit)} }

// Delay hides a job from workers for this time.
func Delay(delay time.Duration) Option { return Option{"delay", duration(delay)} }

// Long makes a queue long, so that it has no limit on waiting jobs.
func Long() Option { return Option{"long", true} }

// Partitions gives a new queue this many partitions, a power of two.
func Partitions(count int) Option { return Option{"partitions", count} }

// OrderKey sends a job to the partition of all jobs with this key.
func OrderKey(key string) Option { return Option{"order_key", key} }

// MaxAttempts sets a job aside as dead after this many attempts.
// A take may do so and then fail with [ErrNotFound].
func MaxAttempts(count int) Option { return Option{"max_attempts", count} }

// Request commits a transaction at most once, and stores its reply under this key.
func Request(key string) Option { return Option{"request", key} }

// Keep is how long the reply of a [Request] is stored (default: 24 h).
func Keep(keep time.Duration) Option { return Option{"keep", duration(keep)} }

// After appends only if this position is still the last one, or with
// [Tagged], the last one with that tag. Otherwise the error is [ErrStale].
func After(position uint64) Option { return Option{"after", position} }

// Tagged selects the records of a log that have this tag.
func Tagged(tag uint64) Option { return Option{"tag", tag} }

// From is the position at which a read of a log begins.
func From(position uint64) Option { return Option{"from", position} }

// LogID makes a read fail with [ErrStale] if the log with this id was deleted.
func LogID(id uint64) Option { return Option{"id", id} }

// extract removes the options of one name, and returns the value of the last one, or nil.
func extract(options []Option, name string) (value any, rest []Option) {
	for _, option := range options {
		if option.name == name {
			value = option.value
		} else {
			rest = append(rest, option)
		}
	}
	return value, rest
}
