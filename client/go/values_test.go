package areg

import (
	"bytes"
	"io"
	"math"
	"sort"
	"testing"
	"time"
)

func TestAValueHasATagAndATTL(t *testing.T) {
	f := setUp(t)
	key, value := f.key("a"), bytes.Repeat([]byte("\x00\xffab"), 1<<18)
	tag, err := f.client.Put(f.ctx, key, value, TTL(time.Hour))
	f.ok(err)
	entry, err := f.client.Get(f.ctx, key)
	f.ok(err)
	f.equal(bytes.Equal(entry.Value, value), true)
	stat, err := f.client.Stat(f.ctx, key)
	f.ok(err)
	for _, e := range []Entry{entry, stat} {
		f.equal([]any{e.Tag, e.Size, e.TTL.Round(time.Hour)}, []any{tag, len(value), time.Hour})
	}
	f.ok(errorOf(f.client.Delete(f.ctx, key)))
	f.fails(errorOf(f.client.Get(f.ctx, key)), ErrNotFound)
	f.fails(errorOf(f.client.Stat(f.ctx, key)), ErrNotFound)
}

func TestAFailedConditionNamesThePresentTag(t *testing.T) {
	f := setUp(t)
	key := f.key("a")
	first, err := f.client.Put(f.ctx, key, []byte("1"), If(Absent))
	f.ok(err)
	second, err := f.client.Put(f.ctx, key, []byte("2"), If(first))
	f.ok(err)
	for _, err := range []error{
		errorOf(f.client.Put(f.ctx, key, nil, If(Absent))),
		errorOf(f.client.Put(f.ctx, key, nil, If(first))),
		errorOf(f.client.Delete(f.ctx, key, If(first))),
	} {
		f.fails(err, ErrStale)
		f.equal(err.(*Error).Tag, second)
	}
	f.has(key, "2")
	f.ok(errorOf(f.client.Delete(f.ctx, key, If(second))))
}

func TestACounterHas64Bits(t *testing.T) {
	f := setUp(t)
	count, err := f.client.Increment(f.ctx, f.key("n"), math.MinInt64+1)
	f.ok(err)
	f.equal(count, int64(math.MinInt64+1))
}

func TestKeysOfAnyBytesMakeTheRoundTrip(t *testing.T) {
	f := setUp(t)
	var all []byte
	for b := 0; b < 256; b++ {
		all = append(all, byte(b))
	}
	prefix := f.key("\xff/")
	var keys []string
	for _, name := range []string{"", "a//b", "../x", "%2F", "\x00", "a b+c&d=e;f#?", "ü\n\"\\", string(all)} {
		keys = append(keys, prefix+name, f.key("text/"+name))
	}
	sort.Strings(keys)
	for _, key := range keys {
		f.put(key, key)
		f.has(key, key)
	}

	var listed []string
	f.ok(f.client.List(f.ctx, f.key(""), func(entry Entry) error {
		f.equal(string(entry.Value), entry.Key)
		listed = append(listed, entry.Key)
		return nil
	}, Values(), Limit(3)))
	f.equal(listed, keys)

	var watched []string
	f.fails(f.client.WatchPrefix(f.ctx, prefix, func(event Event) error {
		if event.Kind == EventCurrent {
			return io.EOF
		}
		f.equal(string(event.Value), event.Key)
		watched = append(watched, event.Key)
		return nil
	}), io.EOF)
	sort.Strings(watched)
	f.equal(watched, keys[len(keys)/2:])

	f.ok(errorOf(f.client.Transact(f.ctx, func(txn *Txn) error {
		entries, err := txn.GetMany(keys...)
		for _, entry := range entries {
			txn.Put(entry.Key, append(entry.Value, '!'))
		}
		return err
	})))
	for _, key := range keys {
		f.has(key, key+"!")
	}
}

func TestAListingBeginsBehindAKeyAndEndsWithAnError(t *testing.T) {
	f := setUp(t)
	f.put(f.key("a"), "1")
	tag := f.put(f.key("b"), "22")
	f.put(f.key("c"), "3")
	f.fails(f.client.List(f.ctx, f.key(""), func(entry Entry) error {
		f.equal(entry, Entry{Key: f.key("b"), Tag: tag, Size: 2})
		return io.EOF
	}, AfterKey(f.key("a"))), io.EOF)
}
