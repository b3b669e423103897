package areg

import (
	"context"
	"strconv"
	"time"
)

// A Log is a sequence of records that all readers see in the same order.
type Log struct {
	client *Client
	key    string
}

// A Record is an entry of a log. An append uses only Value and Tags.
type Record struct {
	Value    []byte
	Tags     []uint64
	Position uint64
	LogID    uint64
}

// A Page is the result of one read. To go on, pass From(page.Next) and LogID(page.ID).
type Page struct {
	Records  []Record
	ID, Next uint64
	More     bool
}

// A Tail describes the ends of a log.
type Tail struct {
	ID, Last, Trimmed uint64
}

// Log returns the log with this key. The first append creates it.
func (c *Client) Log(key string) Log { return Log{c, key} }

// Append adds one record, and returns its position. Options: [After], with [Tagged].
func (l Log) Append(ctx context.Context, record Record, options ...Option) (uint64, error) {
	return l.AppendBatch(ctx, []Record{record}, options...)
}

// AppendBatch is like Append for several records, and returns the position of the last one.
func (l Log) AppendBatch(ctx context.Context, records []Record, options ...Option) (uint64, error) {
	list := make([]object, len(records))
	for i, record := range records {
		tags := make([]string, len(record.Tags)) // The gateway's JSON numbers have only 63 bits.
		for j, tag := range record.Tags {
			tags[j] = strconv.FormatUint(tag, 10)
		}
		list[i] = object{"value_base64": clone(record.Value), "tags": tags}
	}
	var reply item
	err := l.client.call(ctx, writes, "log/batch", l.key, object{"records": list}.encode(), &reply, options...)
	return uint64(reply.Position), err
}

// Read returns a page of records, by default the oldest ones.
// Options: [From], [LogID], [Tagged], [Limit], [Wait].
func (l Log) Read(ctx context.Context, options ...Option) (Page, error) {
	wait, options := extract(options, "wait")
	r := newRequest(reads, "log/read", nil, options, Option{"key", l.key})
	if limit, waits := wait.(duration); waits {
		r.waitEnd = time.Now().Add(time.Duration(limit))
	}
	return l.page(ctx, r)
}

// ReadBack reads backward, by default from the end. Options: [From], [LogID], [Tagged], [Limit].
func (l Log) ReadBack(ctx context.Context, options ...Option) (Page, error) {
	return l.page(ctx, newRequest(reads, "log/back", nil, options, Option{"key", l.key}))
}

func (l Log) page(ctx context.Context, r *request) (Page, error) {
	var reply struct {
		Records  []item
		ID, Next number
		More     bool
	}
	err := l.client.do(ctx, r, &reply)
	page := Page{ID: uint64(reply.ID), Next: uint64(reply.Next), More: reply.More}
	for _, i := range reply.Records {
		page.Records = append(page.Records, i.record(reply.ID))
	}
	return page, err
}

func (i *item) record(logID number) Record {
	record := Record{Value: i.value(), Position: uint64(i.Position), LogID: uint64(logID)}
	for _, tag := range i.Tags {
		record.Tags = append(record.Tags, uint64(tag))
	}
	return record
}

// Tail returns the id of the log, its last position, and how far it was trimmed.
func (l Log) Tail(ctx context.Context) (Tail, error) {
	var reply struct{ ID, Last, Trimmed number }
	err := l.client.call(ctx, reads, "log/tail", l.key, nil, &reply)
	return Tail{ID: uint64(reply.ID), Last: uint64(reply.Last), Trimmed: uint64(reply.Trimmed)}, err
}

// Trim removes the records before a position.
func (l Log) Trim(ctx context.Context, before uint64) error {
	return l.client.call(ctx, repeatable, "log/trim", l.key, nil, nil, Option{"before", before})
}
