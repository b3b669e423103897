package areg

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// A shorter lease would hardly outlast its own request, and is most likely a number without a unit.
const lengthMin = 100 * time.Millisecond

// A Lease is a lock, a key or a job that this client holds. The client renews it
// in the background, until it is released, abandoned or lost.
//
// A holder that was paused can overlap with the next one, so protect data with the Token.
type Lease struct {
	Token uint64 // larger for each new holder; see Client.FencedPut
	Tag   Tag    // of the key, if the lease is from Client.Lease

	client *Client
	kind   string // the first part of its routes
	key    string
	length time.Duration
	ctx    context.Context
	cancel context.CancelFunc

	mutex   sync.Mutex
	renewed time.Time // when the last successful request was sent
	err     error
}

// Lock acquires a lock, which becomes free after length if this client dies.
// The length is at least 100 ms.
//
// It waits, also through outages, until the context ends. The outcome is then
// usually [ErrUnknown]: the lock may be held for one length. With the option
// [Wait], the wait ends with [ErrBusy] instead. The context only limits the wait.
func (c *Client) Lock(ctx context.Context, key string, length time.Duration, options ...Option) (*Lease, error) {
	lease, _, err := c.acquire(ctx, "lock", key, nil, length, options)
	return lease, err
}

// Lease creates a key that lives while this client renews it, for example to
// become leader. It waits like [Client.Lock] while the key has a value.
func (c *Client) Lease(
	ctx context.Context, key string, value []byte, length time.Duration, options ...Option,
) (*Lease, error) {
	lease, _, err := c.acquire(ctx, "lease", key, value, length, options)
	return lease, err
}

func (c *Client) acquire(
	ctx context.Context, kind, key string, value []byte, length time.Duration, options []Option,
) (*Lease, *item, error) {
	if length < lengthMin {
		return nil, nil, invalid(fmt.Sprintf(
			"a lease must last at least %v, not %v; give it a unit, as in 10*time.Second", lengthMin, length))
	}
	route, refusal := kind+"/acquire", ErrBusy
	if kind == "queue" {
		route, refusal = "queue/take", ErrNotFound
	}
	wait, options := extract(options, "wait")
	limit, isLimited := wait.(duration)
	end, isUnknown := time.Now().Add(time.Duration(limit)), false
	for {
		r := newRequest(repeatable, route, value, options, Option{"key", key}, Option{"lease", duration(length)})
		// Only the end of a poll shows that a gateway is paused, so polls are short.
		r.waitEnd = time.Now().Add(2 * c.config.Timeout)
		if isLimited && end.Before(r.waitEnd) {
			r.waitEnd = end
		}
		var reply item
		err, failures := c.do(ctx, r, &reply), 1
		if err == nil {
			lease := &Lease{
				Token: uint64(reply.Token), Tag: reply.Tag,
				client: c, kind: kind, key: key, length: length, renewed: r.sent,
			}
			if err = lease.start(ctx); err == nil {
				return lease, &reply, nil
			}
			isUnknown = true // The lease is useless, but its grant was an effect.
			failures = 7     // Each grant is a write, so pause for 128 ms or more.
		}
		isUnknown = isUnknown || errors.Is(err, ErrUnknown)
		code := lastCode(err)
		mayChange := code == refusal || code == ErrLost || isTransient(err)
		if mayChange && (!isLimited || time.Now().Before(end)) && pause(ctx, failures) {
			continue
		}
		if err = interrupted(err, ctx.Err()); isUnknown {
			err = unsettled(err)
		}
		return nil, nil, err
	}
}

// start begins the renewals. After a long poll, the first one comes before the lease is used.
func (l *Lease) start(ctx context.Context) error {
	if time.Since(l.renewed) >= l.length/3 {
		sent, err := l.renew(ctx)
		if err != nil {
			return &Error{Code: ErrLost, Message: "the first renewal has failed: " + err.Error()}
		}
		l.renewed = sent
	}
	l.ctx, l.cancel = context.WithCancel(l.client.lifetime)
	go l.keep(l.renewed)
	return nil
}

func (l *Lease) keep(renewed time.Time) {
	for {
		select {
		case <-time.After(time.Until(renewed.Add(l.length / 3))):
		case <-l.ctx.Done():
			return
		}
		ctx, cancel := context.WithDeadline(l.ctx, renewed.Add(l.length))
		sent, err := l.renew(ctx)
		for isTransient(err) && pause(ctx, 1) {
			sent, err = l.renew(ctx)
		}
		cancel()

		l.mutex.Lock()
		if err != nil {
			l.lose(err.Error())
		} else if l.check() == nil {
			l.renewed, renewed = sent, sent
		}
		l.mutex.Unlock()
	}
}

// renew returns the time from which the lease counts now.
func (l *Lease) renew(ctx context.Context) (time.Time, error) {
	r := l.request("renew", Option{"lease", duration(l.length)})
	// A paused gateway must leave time for the next one.
	if l.length/4 < l.client.config.Timeout {
		r.timeout = l.length / 4
	}
	err := l.client.do(ctx, r, nil)
	return r.sent, err
}

func (l *Lease) request(verb string, options ...Option) *request {
	proof := Option{"token", l.Token}
	if l.kind == "lease" {
		proof = Option{"tag", l.Tag}
	}
	return newRequest(repeatable, l.kind+"/"+verb, nil, options, Option{"key", l.key}, proof)
}

// lose ends a lease that is still held. The caller has the mutex.
func (l *Lease) lose(reason string) {
	if l.ctx.Err() == nil {
		l.err = &Error{Code: ErrLost, Message: reason, Key: l.key}
		l.cancel()
	}
}

// check is Err for a caller that has the mutex.
func (l *Lease) check() error {
	// Only the wall clock runs while the machine is suspended. Round(0) selects it.
	if time.Since(l.renewed) >= l.length || time.Since(l.renewed.Round(0)) >= l.length {
		l.lose("the lease was not renewed in time")
	}
	if l.err != nil {
		return l.err
	}
	return l.ctx.Err()
}

// Context returns a context that ends with the lease. Use it for the work that the lease guards.
func (l *Lease) Context() context.Context { return l.ctx }

// Err returns nil while the lease is held, and [ErrLost] once another client may have it.
// After the holder has ended the lease or closed the client, it returns [context.Canceled].
func (l *Lease) Err() error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.check()
}

// Abandon stops the renewals, so that the lease runs out.
func (l *Lease) Abandon() { l.cancel() }

// Release ends the lease. If it has ended before, the error is [ErrStale].
// A job goes to the back of its queue, and takes the option [Delay].
func (l *Lease) Release(ctx context.Context, options ...Option) error {
	return l.end(ctx, l.request("release", options...))
}

// end stops the guarded work before the next holder can begin.
func (l *Lease) end(ctx context.Context, r *request) error {
	wasAlive := ctx.Err() == nil
	l.cancel()
	if wasAlive && ctx.Err() != nil {
		// The caller has passed the lease's context, or a child of it. The client's timeout still applies.
		ctx = context.Background()
	}
	return l.client.do(ctx, r, nil)
}
