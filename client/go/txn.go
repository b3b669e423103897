package areg

import (
	"context"
	"errors"
)

// A Txn is one run of a transaction's function. It is for one goroutine.
// Its reads are of one instant, and show its own writes.
type Txn struct {
	ctx     context.Context
	client  *Client
	request any // the request key as a string, or nil

	seen                    map[string]Entry // by a read or a write
	writes                  map[string]object
	reads, conditions, jobs []object
	result                  Result
	err                     error // of a read; it prevents the commit
}

// A Result describes a committed transaction.
type Result struct {
	Reply    []byte         // see Txn.Reply
	Repeated bool           // an earlier call or try has committed the request, and Reply is from then
	Tags     map[string]Tag // the new tags of the written keys, unless Repeated
}

// errRepeated ends the function of a request that was committed before.
var errRepeated = errors.New("areg: the request was committed before")

// txnReply is the reply to a read or a commit.
type txnReply struct {
	Repeated    bool
	Reply       string
	ReplyBase64 []byte `json:"reply_base64"`
	Entries     []item
	Tags        []Tag
}

// Transact runs a function, and commits its writes and jobs at one instant.
// If a key that it has read changes before the commit, the function runs again,
// until the context ends. So it must have no other effects. If it returns an
// error, nothing is written, and Transact returns that error.
//
// Options: [Request], with [Keep]. With a request key, the client repeats a commit
// that got no reply, and the caller may repeat the call after [ErrUnknown].
func (c *Client) Transact(ctx context.Context, function func(*Txn) error, options ...Option) (Result, error) {
	request, others := extract(options, "request")
	if _, others = extract(others, "keep"); len(others) > 0 {
		return Result{}, invalid("a transaction has no option " + others[0].name)
	}
	isUnknown := false
	for conflicts := 0; ; conflicts++ {
		t := &Txn{ctx: ctx, client: c, request: request, seen: map[string]Entry{}, writes: map[string]object{}}
		err := function(t)
		if err == nil && t.err == nil {
			t.err = t.commit(options)
			isUnknown = isUnknown || errors.Is(t.err, ErrUnknown)
		}
		isConflict := lastCode(t.err) == ErrConflict
		if isConflict && pause(ctx, conflicts) {
			continue
		}
		if err == nil || isConflict {
			err = interrupted(t.err, ctx.Err())
		}
		switch {
		case err == nil || t.result.Repeated:
			return t.result, nil
		case isUnknown:
			return Result{}, unsettled(err)
		default:
			return Result{}, err
		}
	}
}

// Get returns the value of a key, or [ErrNotFound]. The function should return any other error.
func (t *Txn) Get(key string) ([]byte, error) {
	entries, err := t.GetMany(key)
	if err != nil {
		return nil, err
	}
	if entries[0].Value == nil {
		return nil, &Error{Code: ErrNotFound, Message: "the key has no value", Key: key}
	}
	return entries[0].Value, nil
}

// GetMany reads keys with one request. The Value of an entry is nil only if its
// key has none. A key that the transaction has written has no tag yet.
func (t *Txn) GetMany(keys ...string) ([]Entry, error) {
	if t.err == nil {
		t.err = t.fetch(keys)
	}
	if t.err != nil {
		return nil, t.err
	}
	entries := make([]Entry, len(keys))
	for i, key := range keys {
		entry := t.seen[key]
		if entry.Value != nil {
			entry.Value = clone(entry.Value)
		}
		entry.Key, entry.Size = key, len(entry.Value)
		entries[i] = entry
	}
	return entries, nil
}

func (t *Txn) fetch(keys []string) error {
	var missing []object
	for _, key := range keys {
		if _, isSeen := t.seen[key]; !isSeen {
			t.seen[key] = Entry{}
			missing = append(missing, object{"key_base64": []byte(key)})
		}
	}
	if len(missing) == 0 {
		return nil
	}
	reply, err := t.send(reads, "txn/read", object{"keys": missing})
	if err != nil {
		return err
	}
	for _, i := range reply.Entries {
		if err := i.err(); err != nil {
			return err
		}
		if i.Tag != Absent {
			t.seen[i.key()] = Entry{Value: clone(i.value()), Tag: i.Tag}
		}
		t.reads = append(t.reads, tagged(i.key(), i.Tag))
	}
	return nil
}

// Put writes a value in the commit. Options: [TTL].
func (t *Txn) Put(key string, value []byte, options ...Option) {
	value = clone(value)
	t.seen[key] = Entry{Value: value}
	t.writes[key] = object{"key_base64": []byte(key), "value_base64": value}.with(options)
}

// Delete removes the value of a key in the commit.
func (t *Txn) Delete(key string) {
	t.seen[key] = Entry{}
	t.writes[key] = object{"key_base64": []byte(key), "delete": true}
}

// Expect makes the commit fail with [ErrStale] unless the key has this tag, which may be [Absent].
func (t *Txn) Expect(key string, tag Tag) {
	t.conditions = append(t.conditions, tagged(key, tag))
}

// Push adds a job to a queue in the commit. It has the options of [Queue.Push].
func (t *Txn) Push(queue string, value []byte, options ...Option) {
	t.jobs = append(t.jobs, object{"queue_base64": []byte(queue), "value_base64": clone(value)}.with(options))
}

// Reply sets the reply in the [Result]. A repeated [Request] gets the same one.
func (t *Txn) Reply(reply []byte) {
	if !t.result.Repeated {
		t.result.Reply = clone(reply)
	}
}

func (t *Txn) commit(options []Option) error {
	if t.request == nil && len(t.writes)+len(t.conditions)+len(t.jobs) == 0 {
		return nil // The last read has checked the earlier ones.
	}
	var keys []string
	var list []object
	for key, write := range t.writes {
		keys, list = append(keys, key), append(list, write)
	}
	body, effect := object{}.with(options), writes
	for name, items := range map[string][]object{"writes": list, "conditions": t.conditions, "jobs": t.jobs} {
		if len(items) > 0 {
			body[name] = items
		}
	}
	if t.request != nil {
		body["reply_base64"], effect = clone(t.result.Reply), repeatable
	}
	reply, err := t.send(effect, "txn/commit", body)
	if err != nil {
		return err
	}
	t.result.Tags = map[string]Tag{}
	for i := 0; i < len(keys) && i < len(reply.Tags); i++ {
		t.result.Tags[keys[i]] = reply.Tags[i]
	}
	return nil
}

// send adds the earlier reads and the request key to a read or a commit.
func (t *Txn) send(effect effect, route string, body object) (txnReply, error) {
	if len(t.reads) > 0 {
		body["reads"] = t.reads
	}
	if key, hasKey := t.request.(string); hasKey {
		body["request_base64"] = []byte(key)
	}
	var reply txnReply
	err := t.client.do(t.ctx, newRequest(effect, route, body.encode(), nil), &reply)
	if err == nil && reply.Repeated {
		t.result = Result{Reply: append(reply.ReplyBase64, reply.Reply...), Repeated: true}
		err = errRepeated
	}
	return reply, err
}

func tagged(key string, tag Tag) object {
	if tag == Absent {
		return object{"key_base64": []byte(key), "tag": nil}
	}
	return object{"key_base64": []byte(key), "tag": tag}
}
