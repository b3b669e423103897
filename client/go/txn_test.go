package areg

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"testing"
	"time"
)

// addOne returns a function that counts in a key, and replies with the new count.
func addOne(key string) func(*Txn) error {
	return func(txn *Txn) error {
		entries, err := txn.GetMany(key)
		if err != nil {
			return err
		}
		count, _ := strconv.Atoi(string(entries[0].Value))
		txn.Put(key, []byte(strconv.Itoa(count+1)))
		txn.Reply([]byte(strconv.Itoa(count + 1)))
		return nil
	}
}

func TestConcurrentTransactionsLoseNoUpdate(t *testing.T) {
	f := setUp(t)
	var results []<-chan error
	for i := 0; i < 16; i++ {
		client := f.connect(Config{URLs: f.gateways[i%2:]})
		results = append(results, f.background(func(ctx context.Context) error {
			return errorOf(client.Transact(ctx, addOne(f.key("n"))))
		}))
	}
	for _, result := range results {
		f.ok(receive(f, result))
	}
	f.has(f.key("n"), "16")
}

func TestAConflictRunsTheFunctionAgainEvenIfItIgnoresTheError(t *testing.T) {
	f := setUp(t)
	runs := 0
	result, err := f.client.Transact(f.ctx, func(txn *Txn) error {
		runs++
		a, _ := txn.Get(f.key("a"))
		if runs == 1 {
			f.put(f.key("a"), "1") // The next read finds this conflict.
		}
		b, _ := txn.Get(f.key("b"))
		if runs == 2 {
			f.put(f.key("b"), "2") // The commit finds this one.
		}
		txn.Put(f.key("c"), append(a, b...))
		return nil
	})
	f.ok(err)
	f.equal(runs, 3)
	f.has(f.key("c"), "12")
	f.ok(errorOf(f.client.Delete(f.ctx, f.key("c"), If(result.Tags[f.key("c")]))))
}

func TestATransactionSeesItsWritesAndCommitsThemWithItsJobs(t *testing.T) {
	f := setUp(t)
	f.put(f.key("old"), "1")
	f.put(f.key("empty"), "")
	result, err := f.client.Transact(f.ctx, func(txn *Txn) error {
		txn.Delete(f.key("old"))
		f.fails(errorOf(txn.Get(f.key("old"))), ErrNotFound)
		txn.Put(f.key("new"), nil, TTL(time.Hour))
		f.ok(errorOf(txn.Get(f.key("new"))))
		txn.Push(f.key("queue"), []byte("\xff"), Partitions(2), OrderKey("\xfe"), Long())
		return errorOf(txn.Get(f.key("empty")))
	})
	f.ok(err)
	f.fails(errorOf(f.client.Get(f.ctx, f.key("old"))), ErrNotFound)
	entry, err := f.client.Get(f.ctx, f.key("new"))
	f.ok(err)
	f.equal([]any{entry.Tag, entry.TTL.Round(time.Hour)}, []any{result.Tags[f.key("new")], time.Hour})
	count, err := f.client.Queue(f.key("queue")).Count(f.ctx)
	f.ok(err)
	f.equal(count, QueueCount{Waiting: 1, Partitions: 2})
}

func TestAnErrorOrAFailedConditionEndsATransactionWithoutEffect(t *testing.T) {
	f := setUp(t)
	f.put(f.key("a"), "1")
	f.fails(errorOf(f.client.Transact(f.ctx, func(txn *Txn) error {
		txn.Put(f.key("a"), []byte("2"))
		return io.EOF
	})), io.EOF)
	f.put(f.key("\xff"), "1")
	_, err := f.client.Transact(f.ctx, func(txn *Txn) error {
		txn.Expect(f.key("\xff"), Absent)
		txn.Put(f.key("a"), []byte("3"))
		return nil
	})
	f.fails(err, ErrStale)
	f.equal(err.(*Error).Key, f.key("\xff"))
	f.has(f.key("a"), "1")
}

func TestALostCommitIsRepeatedOnlyWithARequestKey(t *testing.T) {
	f := setUp(t)
	f.fails(errorOf(f.faulty("txn/commit", loseReply).Transact(f.ctx, addOne(f.key("n")))), ErrUnknown)
	f.has(f.key("n"), "1")
	for _, client := range []*Client{f.faulty("txn/commit", loseReply), f.client} {
		result, err := client.Transact(f.ctx, addOne(f.key("n")), Request(f.key("request\xff")), Keep(time.Hour))
		f.ok(err)
		f.equal(result, Result{Reply: []byte("2"), Repeated: true})
		f.has(f.key("n"), "2")
	}
}

func TestAnErrorAfterALostCommitStaysUnknown(t *testing.T) {
	f := setUp(t)
	// The first commit may still be on its way, as far as the client can tell.
	client := f.faulty("txn/commit", func(http.ResponseWriter, *http.Request, http.Handler) {
		_, _ = f.client.Put(f.ctx, f.key("n"), []byte("7"))
		panic(http.ErrAbortHandler)
	})
	runs := 0
	_, err := client.Transact(f.ctx, func(txn *Txn) error {
		if runs++; runs > 1 {
			return io.EOF
		}
		return addOne(f.key("n"))(txn)
	}, Request(f.key("request")))
	f.fails(err, ErrUnknown)
	f.equal(runs, 2)
}
