package areg

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A Tag names one write of a key.
type Tag string

// Absent stands for the tag of a key that has no value.
const Absent Tag = ""

// An Entry describes a key.
type Entry struct {
	Key   string
	Value []byte
	Tag   Tag
	Size  int           // of the value, in bytes
	TTL   time.Duration // the time that is left, if the key expires; only from Get and Stat
	Err   error         // in a listing: why the value is unreadable
}

// Get reads a key. If it has no value, the error is [ErrNotFound], and the tag is [Absent].
func (c *Client) Get(ctx context.Context, key string) (Entry, error) {
	entry := Entry{Key: key}
	r := newRequest(reads, "kv", nil, nil, Option{"key", key})
	if err := c.do(ctx, r, &entry.Value); err != nil {
		return entry, err
	}
	// A proxy that compresses the value marks the ETag as weak.
	entry.Tag = Tag(strings.Trim(strings.TrimPrefix(r.replyHeader.Get("ETag"), "W/"), `"`))
	entry.Size = len(entry.Value)
	if ms, err := strconv.ParseUint(r.replyHeader.Get("Areg-TTL-Ms"), 10, 64); err == nil {
		entry.TTL = number(ms).milliseconds()
	}
	return entry, nil
}

// Stat is like Get, without the value.
func (c *Client) Stat(ctx context.Context, key string) (Entry, error) {
	var reply item
	err := c.call(ctx, reads, "stat", key, nil, &reply)
	return Entry{Key: key, Tag: reply.Tag, Size: int(reply.Bytes), TTL: reply.TTL.milliseconds()}, err
}

// Put writes a value, and returns its tag. Options: [TTL], [If].
func (c *Client) Put(ctx context.Context, key string, value []byte, options ...Option) (Tag, error) {
	return c.write(ctx, "kv", key, value, options)
}

// Delete removes the value of a key. Options: [If].
func (c *Client) Delete(ctx context.Context, key string, options ...Option) (Tag, error) {
	return c.write(ctx, "delete", key, nil, options)
}

func (c *Client) write(ctx context.Context, route, key string, value []byte, options []Option) (Tag, error) {
	condition, options := extract(options, "if")
	r := newRequest(writes, route, value, options, Option{"key", key})
	if tag, isConditional := condition.(Tag); isConditional && tag == Absent {
		r.header.Set("If-None-Match", "*")
	} else if isConditional {
		r.header.Set("If-Match", fmt.Sprintf("%+q", tag))
	}
	var reply item
	err := c.do(ctx, r, &reply)
	return reply.Tag, err
}

// Increment adds delta to a counter, and returns the new count. Options: [TTL].
func (c *Client) Increment(ctx context.Context, key string, delta int64, options ...Option) (int64, error) {
	var reply struct {
		Count int64 `json:",string"`
	}
	err := c.do(ctx, newRequest(writes, "counter", nil, options, Option{"key", key}, Option{"delta", delta}), &reply)
	return reply.Count, err
}

// List calls visit for each key with the prefix, in the order of their bytes.
// An error of visit ends the listing, and is returned.
// Options: [Values], [AfterKey], and [Limit] for each of the pages that List reads.
func (c *Client) List(ctx context.Context, prefix string, visit func(Entry) error, options ...Option) error {
	r := newRequest(reads, "keys", nil, options, Option{"prefix", prefix})
	for {
		var page struct {
			Entries []item
			More    bool
		}
		if err := c.do(ctx, r, &page); err != nil {
			return err
		}
		for _, i := range page.Entries {
			r.query.Set("after", i.key())
			entry := Entry{Key: i.key(), Value: i.value(), Tag: i.Tag, Size: int(i.Bytes), Err: i.err()}
			if err := visit(entry); err != nil {
				return err
			}
		}
		if !page.More {
			return nil
		}
	}
}

// FencedGet reads a fenced register, which refuses smaller tokens from then on,
// also after [ErrNotFound]. Readers without a lock pass the token 0.
func (c *Client) FencedGet(ctx context.Context, key string, token uint64) ([]byte, error) {
	r := newRequest(reads, "fenced/get", nil, nil, Option{"key", key})
	if token != 0 {
		r = newRequest(repeatable, "fenced/get", nil, nil, Option{"key", key}, Option{"token", token})
	}
	var value []byte
	err := c.do(ctx, r, &value)
	if lastCode(err) == ErrNotFound && !errors.Is(err, ErrNotFound) {
		// The last try has set the fence, so the earlier ones no longer matter.
		return nil, &Error{Code: ErrNotFound, Message: "the key has no value"}
	}
	return value, err
}

// FencedPut writes a fenced register. If that has seen a larger token, the error is [ErrStale].
func (c *Client) FencedPut(ctx context.Context, key string, token uint64, value []byte) error {
	// It is not repeatable: a late copy would undo the next put with the same token.
	return c.call(ctx, writes, "fenced/put", key, value, nil, Option{"token", token})
}
