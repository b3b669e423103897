package areg

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// length is short enough to wait for, and long enough to renew on a busy machine.
const length = 3 * time.Second

func TestLeasesOutliveTheirLengthAndTheirGateway(t *testing.T) {
	f := setUp(t)
	lock, err := f.faulty("lock/renew", hang).Lock(f.ctx, f.key("lock"), length)
	f.ok(err)
	lease, err := f.faulty("lease/renew", loseReply).Lease(f.ctx, f.key("lease"), []byte("me"), length)
	f.ok(err)
	f.ok(errorOf(f.client.Queue(f.key("queue")).Push(f.ctx, nil)))
	job, err := f.faulty("queue/renew", refuse).Queue(f.key("queue")).Take(f.ctx, length)
	f.ok(err)

	f.fails(errorOf(f.client.Lock(f.ctx, f.key("lock"), length, Wait(2*length))), ErrBusy)
	f.fails(errorOf(f.client.Lease(f.ctx, f.key("lease"), nil, length, Wait(0))), ErrBusy)
	f.fails(errorOf(f.client.Queue(f.key("queue")).Take(f.ctx, length, Wait(0))), ErrNotFound)
	f.has(f.key("lease"), "me")
	for _, held := range []*Lease{lock, lease, job.Lease} {
		f.ok(held.Err())
		child, cancel := context.WithCancel(held.Context())
		f.ok(held.Release(child))
		cancel()
		f.fails(held.Err(), context.Canceled)
	}
	f.fails(errorOf(f.client.Get(f.ctx, f.key("lease"))), ErrNotFound)
}

func TestALeaseWithoutRenewalsIsLostAndItsTokenIsRefused(t *testing.T) {
	f := setUp(t)
	relay := f.relay()
	first, err := f.connect(Config{URLs: []string{relay.URL}}).Lock(f.ctx, f.key("lock"), length)
	f.ok(err)
	relay.set("lock/renew", hang)
	f.fails(errorOf(f.client.FencedGet(f.ctx, f.key("data"), first.Token)), ErrNotFound)
	f.ok(f.client.FencedPut(f.ctx, f.key("data"), first.Token, []byte("1")))

	receive(f, first.Context().Done())
	f.fails(first.Err(), ErrLost)
	second, err := f.client.Lock(f.ctx, f.key("lock"), length)
	f.ok(err)
	for _, token := range []uint64{second.Token, 0} {
		value, err := f.client.FencedGet(f.ctx, f.key("data"), token)
		f.ok(err)
		f.equal(string(value), "1")
	}
	f.fails(f.client.FencedPut(f.ctx, f.key("data"), first.Token, nil), ErrStale)
	f.fails(first.Release(f.ctx), ErrStale)
}

func TestALeaseWhoseKeyIsDeletedIsLost(t *testing.T) {
	f := setUp(t)
	lease, err := f.client.Lease(f.ctx, f.key("leader"), nil, length)
	f.ok(err)
	f.ok(errorOf(f.client.Delete(f.ctx, f.key("leader"), If(lease.Tag))))
	receive(f, lease.Context().Done())
	f.fails(lease.Err(), ErrLost)
}

func TestALeaseCountsFromTheSending(t *testing.T) {
	f := setUp(t)
	relay, arrivals, proceed := f.relay(), make(chan time.Time, 8), make(chan bool, 8)
	defer close(proceed)
	step := func(w http.ResponseWriter, r *http.Request, gateway http.Handler) {
		arrivals <- time.Now()
		<-proceed
		gateway.ServeHTTP(w, r)
	}
	relay.set("lock/acquire", step)
	relay.set("lock/renew", step)
	proceed <- true
	lock, err := f.connect(Config{URLs: []string{relay.URL}}).Lock(f.ctx, f.key("lock"), 2*length)
	f.ok(err)
	defer lock.Abandon()
	previous := receive(f, arrivals)
	for i := 0; i < 2; i++ {
		next := receive(f, arrivals) // So the client has handled the previous reply.
		lock.mutex.Lock()
		renewed := lock.renewed
		lock.mutex.Unlock()
		f.equal(renewed.After(previous), false)
		previous = next
		proceed <- true
	}
}

func TestALockWhoseReplyCameTooLateIsNotReturned(t *testing.T) {
	f := setUp(t)
	client := f.faulty("lock/acquire", func(w http.ResponseWriter, r *http.Request, gateway http.Handler) {
		reply := httptest.NewRecorder()
		gateway.ServeHTTP(reply, r)
		if _, err := f.client.Lock(f.ctx, f.key("lock"), time.Minute); err != nil {
			f.Error(err)
		}
		_, _ = io.Copy(w, reply.Body)
	})
	f.fails(errorOf(client.Lock(f.ctx, f.key("lock"), 500*time.Millisecond, Wait(0))), ErrUnknown)
}

func TestARefusalAfterALostReplyStaysUnknown(t *testing.T) {
	f := setUp(t)
	f.fails(errorOf(f.faulty("lock/acquire", loseReply).Lock(f.ctx, f.key("a"), time.Minute, Wait(0))), ErrUnknown)
	f.ok(errorOf(f.client.Queue(f.key("queue")).Push(f.ctx, nil)))
	job, err := f.faulty("queue/finish", loseReply).Queue(f.key("queue")).Take(f.ctx, time.Minute)
	f.ok(err)
	f.fails(job.Finish(f.ctx), ErrUnknown)
}

func TestAWorkerWaitsLongerThanOnePollAndGetsAnAbandonedJobAgain(t *testing.T) {
	f := setUp(t)
	queue := f.connect(Config{URLs: f.gateways, Timeout: time.Second}).Queue(f.key("queue"))
	id, err := f.client.Queue(f.key("queue")).Push(f.ctx, []byte("\xff"), Delay(length))
	f.ok(err)
	first, err := queue.Take(f.ctx, length)
	f.ok(err)
	f.equal([]any{first.ID, first.Attempt, string(first.Value)}, []any{id, 1, "\xff"})
	first.Abandon()
	second, err := queue.Take(f.ctx, length)
	f.ok(err)
	f.equal([]any{second.ID, second.Attempt}, []any{id, 2})
	f.fails(first.Finish(f.ctx), ErrStale)
	f.ok(second.Finish(second.Context()))

	ctx, cancel := context.WithTimeout(f.ctx, 100*time.Millisecond)
	defer cancel()
	f.fails(errorOf(queue.Take(ctx, length)), context.DeadlineExceeded)
}

func TestJobsCanBeListedRetriedAndDropped(t *testing.T) {
	f := setUp(t)
	queue := f.client.Queue(f.key("queue"))
	id, err := queue.Push(f.ctx, []byte("a"))
	f.ok(err)
	isIn := func(state string, attempt int, left time.Duration) {
		f.Helper()
		jobs, more, err := queue.Jobs(f.ctx)
		f.ok(err)
		f.equal([]any{len(jobs), more}, []any{1, false})
		jobs[0].Left = jobs[0].Left.Round(time.Hour)
		f.equal(jobs[0], JobInfo{ID: id, State: state, Attempt: attempt, Left: left, Value: []byte("a")})
	}
	job, err := queue.Take(f.ctx, time.Hour)
	f.ok(err)
	isIn("taken", 1, time.Hour)
	f.ok(job.Release(f.ctx, Delay(2*time.Hour)))
	isIn("delayed", 1, 2*time.Hour)
	f.ok(queue.Retry(f.ctx, id))
	isIn("waiting", 0, 0)

	job, err = queue.Take(f.ctx, time.Hour)
	f.ok(err)
	f.ok(job.Release(f.ctx))
	f.fails(errorOf(queue.Take(f.ctx, time.Hour, MaxAttempts(1), Wait(0))), ErrNotFound)
	isIn("dead", 1, 0)
	f.ok(queue.Drop(f.ctx, id))
	f.ok(errorOf(queue.Push(f.ctx, nil)))
	f.ok(queue.Delete(f.ctx))
	count, err := queue.Count(f.ctx)
	f.ok(err)
	f.equal(count, QueueCount{})
}

func TestALengthWithoutAUnitIsRefused(t *testing.T) {
	f := setUp(t)
	for _, err := range []error{
		errorOf(f.client.Lock(f.ctx, f.key("lock"), 10)),
		errorOf(f.client.Lease(f.ctx, f.key("lease"), nil, 99*time.Millisecond)),
		errorOf(f.client.Queue(f.key("queue")).Take(f.ctx, 10)),
	} {
		f.fails(err, ErrInvalid)
		f.equal(strings.Contains(err.Error(), "time.Second"), true)
	}
}

func TestAGrantThatIsLostAtOnceIsRepeatedOnlyAfterAPause(t *testing.T) {
	f := setUp(t)
	relay, times := f.relay(), make(chan time.Time, 1000)
	relay.set("lock/acquire", func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		times <- time.Now()
		<-time.After(lengthMin / 2) // So late that the client must renew.
		_, _ = io.WriteString(w, `{"token":"1"}`)
	})
	relay.set("lock/renew", func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		times <- time.Now()
		w.Header().Set("Areg-Error", "stale")
		w.WriteHeader(http.StatusPreconditionFailed)
	})
	client := f.connect(Config{URLs: []string{relay.URL}})
	f.background(func(ctx context.Context) error { return errorOf(client.Lock(ctx, f.key("lock"), lengthMin)) })
	receive(f, times)
	lost := receive(f, times)
	f.equal(receive(f, times).Sub(lost) >= 100*time.Millisecond, true)
}

func TestAnErrorNamesTheEndOfItsContextOnce(t *testing.T) {
	f := setUp(t)
	ctx, cancel := context.WithTimeout(f.ctx, 200*time.Millisecond)
	defer cancel()
	err := errorOf(f.client.Queue(f.key("queue")).Take(ctx, length))
	f.fails(err, context.DeadlineExceeded)
	f.equal(strings.Count(err.Error(), context.DeadlineExceeded.Error()), 1)
}
