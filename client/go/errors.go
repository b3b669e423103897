package areg

import (
	"errors"
	"strings"
)

// A Code is the name of an error. Test for one with [errors.Is].
type Code string

// The errors of the HTTP API, and ErrLost.
const (
	ErrInvalid      Code = "invalid"      // a bad request, or a key or a pool of the wrong kind
	ErrUnauthorized Code = "unauthorized" // the token is missing, unknown or revoked
	ErrDenied       Code = "denied"       // the user lacks the right
	ErrNotFound     Code = "not_found"    // the key has no value, or no job came
	ErrConflict     Code = "conflict"     // a key that the transaction has read has changed
	ErrStale        Code = "stale"        // a condition has failed, or a token is too old
	ErrTooBig       Code = "too_big"      // a limit is exceeded
	ErrBusy         Code = "busy"         // the lock or lease is still held
	ErrCorrupt      Code = "corrupt"      // the value is lost
	ErrVersion      Code = "version"      // a host is too old
	ErrUnavailable  Code = "unavailable"  // no gateway or no quorum was reached
	ErrFull         Code = "full"         // the hosts or the queue are full
	ErrUnknown      Code = "unknown"      // the write may take effect now, later or never
	ErrLost         Code = "lost"         // a lease was not renewed in time; see Lease.Err
)

func (c Code) Error() string { return "areg: " + string(c) }

// An Error has the details of a failed call. If a context has ended the call,
// the Error also matches the error of that context.
type Error struct {
	Code    Code
	Message string
	Key     string // the key whose condition has failed in a transaction
	Tag     Tag    // the present tag, after a failed condition of a put or a delete

	cause error // the error of the context
	last  Code  // with ErrUnknown: the error of a later try
}

func (e *Error) Error() string {
	text := e.Code.Error() + ": " + e.Message
	if e.cause != nil && !strings.Contains(text, e.cause.Error()) {
		text += " (" + e.cause.Error() + ")"
	}
	return text
}

// Is reports whether target is the code of e.
func (e *Error) Is(target error) bool { return target == e.Code }

// Unwrap returns the error of the context that has ended the call, or nil.
func (e *Error) Unwrap() error { return e.cause }

func invalid(message string) error { return &Error{Code: ErrInvalid, Message: message} }

// unsettled returns the error of a call that has failed with err, if an earlier
// try has an unknown outcome. The result does not match the code of err, which
// would promise that the call had no effect.
func unsettled(err error) error {
	result := &Error{Code: ErrUnknown, Message: "an earlier try may take effect; then: " + err.Error()}
	var later *Error
	if errors.As(err, &later) {
		if later.Code == ErrUnknown {
			return later
		}
		result.last, result.cause = later.Code, later.cause
	}
	return result
}

// lastCode returns the error of a call's last try.
func lastCode(err error) Code {
	var e *Error
	if !errors.As(err, &e) {
		return ""
	}
	if e.last != "" {
		return e.last
	}
	return e.Code
}

// isTransient reports whether a later try, or another gateway, may succeed.
func isTransient(err error) bool {
	code := lastCode(err)
	return code == ErrUnavailable || code == ErrUnknown
}

// interrupted adds the error of a context, if any, to the error of a try.
func interrupted(err, cause error) error {
	var e *Error
	if cause != nil && errors.As(err, &e) {
		e.cause = cause
	}
	return err
}
