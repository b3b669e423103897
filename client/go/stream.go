package areg

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sort"
	"strconv"
	"strings"
	"time"
)

// An EventKind tells what a watch has seen.
type EventKind string

// The kinds of events.
const (
	EventPut         EventKind = "put"         // the key has this value and tag
	EventDelete      EventKind = "delete"      // the key has no value any more
	EventCurrent     EventKind = "current"     // the watch has caught up
	EventUnavailable EventKind = "unavailable" // the watch may be behind; with a key, only that key is unreadable
)

// An Event is one result of a watch.
type Event struct {
	Kind  EventKind
	Key   string
	Value []byte
	Tag   Tag   // Absent for a key that was deleted while the watch had no connection
	Err   error // the reason for EventUnavailable
}

// Watch calls handle with the present value of a key, and then with its changes.
// It may skip writes, but never the last one. It goes on through outages, at any
// gateway. It returns the error of the context or of handle, or one like [ErrDenied].
func (c *Client) Watch(ctx context.Context, key string, handle func(Event) error) error {
	return c.watch(ctx, Option{"key", key}, handle)
}

// WatchPrefix is like [Client.Watch] for all keys with a prefix.
func (c *Client) WatchPrefix(ctx context.Context, prefix string, handle func(Event) error) error {
	return c.watch(ctx, Option{"prefix", prefix}, handle)
}

func (c *Client) watch(ctx context.Context, subject Option, handle func(Event) error) error {
	known := map[string]Tag{}        // the keys that have a value; Absent if it is unreadable
	unconfirmed := map[string]bool{} // those that the present connection has not named yet
	isBroken := false
	onEvent := func(name string, data *item) error {
		isBroken = false
		event := Event{Kind: EventKind(name), Key: data.key(), Value: data.value(), Tag: data.Tag, Err: data.err()}
		delete(unconfirmed, event.Key)
		switch event.Kind {
		case EventPut:
			if known[event.Key] == event.Tag {
				return nil
			}
			known[event.Key] = event.Tag
		case EventDelete:
			delete(known, event.Key)
		case EventUnavailable:
			if event.Key != "" {
				known[event.Key] = Absent
			}
		case EventCurrent:
			for _, key := range sortedKeys(unconfirmed) {
				delete(known, key)
				delete(unconfirmed, key)
				if err := handle(Event{Kind: EventDelete, Key: key}); err != nil {
					return err
				}
			}
		default:
			return nil
		}
		return handle(event)
	}
	onBreak := func(reason error) error {
		if isBroken {
			return nil
		}
		isBroken = true
		for key := range known {
			unconfirmed[key] = true
		}
		return handle(Event{Kind: EventUnavailable, Err: reason})
	}
	return c.stream(ctx, newRequest(reads, "watch", nil, nil, subject), onEvent, onBreak)
}

func sortedKeys(set map[string]bool) []string {
	keys := make([]string, 0, len(set))
	for key := range set {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	return keys
}

// Follow calls handle once for each record, in order, and waits for new ones. It goes
// on and ends like [Client.Watch]. If the next record was trimmed, or the log was
// deleted, the error is [ErrStale]. Options: [From], [LogID], [Tagged].
func (l Log) Follow(ctx context.Context, handle func(Record) error, options ...Option) error {
	r := newRequest(reads, "log/follow", nil, options, Option{"key", l.key})
	onEvent := func(name string, data *item) error {
		if name != "record" {
			return nil
		}
		record := data.record(data.ID)
		r.query.Set("id", strconv.FormatUint(record.LogID, 10))
		r.query.Set("from", strconv.FormatUint(record.Position+1, 10))
		return handle(record)
	}
	return l.client.stream(ctx, r, onEvent, func(error) error { return nil })
}

// stream reads server-sent events from one gateway after the other, until a
// callback, the context or a lasting error ends it.
func (c *Client) stream(
	ctx context.Context, r *request, onEvent func(string, *item) error, onBreak func(error) error,
) error {
	for failures := 0; pause(ctx, failures/len(c.config.URLs)); failures++ {
		gateway, start := c.current.Load(), time.Now()
		var handlerErr error
		err := c.listen(ctx, gateway, r, func(name string, data *item) bool {
			handlerErr = onEvent(name, data)
			return handlerErr == nil && ctx.Err() == nil
		})
		switch {
		case handlerErr != nil:
			return handlerErr
		case ctx.Err() != nil:
			return ctx.Err()
		case !isTransient(err):
			return err
		}
		c.leave(ctx, gateway)
		if time.Since(start) > c.silence {
			failures = 0
		}
		if err := onBreak(err); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// listen reads the events of one connection, until it fails or deliver returns false.
func (c *Client) listen(ctx context.Context, gateway int32, r *request, deliver func(string, *item) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	alarm := time.AfterFunc(c.silence, cancel)
	defer alarm.Stop()
	response, err := c.open(ctx, gateway, r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	lines := bufio.NewReader(guardedReader{response.Body, alarm, c.silence})
	for {
		var data item
		name, err := readEvent(lines, &data)
		if err != nil && ctx.Err() != nil {
			return r.unanswered(fmt.Sprintf("the stream from %s was silent for %v", c.config.URLs[gateway], c.silence))
		}
		if err != nil {
			return r.unanswered(fmt.Sprintf("the stream from %s has broken: %v", c.config.URLs[gateway], err))
		}
		if name == "error" {
			return &Error{Code: data.Error, Message: data.Message}
		}
		if !deliver(name, &data) {
			return nil
		}
	}
}

// readEvent returns the name of the next complete event, and decodes its data.
func readEvent(lines *bufio.Reader, data *item) (string, error) {
	var name, text string
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			return "", err
		}
		line = strings.TrimRight(line, "\r\n")
		switch field, value, _ := strings.Cut(line, ":"); {
		case field == "event":
			name = strings.TrimSpace(value)
		case field == "data":
			text += value
		case line == "" && text != "":
			return name, json.Unmarshal([]byte(text), data)
		}
	}
}

// A guardedReader runs its alarm only during reads, so a slow handler does not count as silence.
type guardedReader struct {
	reader  io.Reader
	alarm   *time.Timer
	silence time.Duration
}

func (g guardedReader) Read(buffer []byte) (int, error) {
	g.alarm.Reset(g.silence)
	defer g.alarm.Stop()
	return g.reader.Read(buffer)
}
