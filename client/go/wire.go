package areg

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
)

// An object is JSON for a request. Its []byte values become base64.
type object map[string]any

func (o object) with(options []Option) object {
	for _, option := range options {
		if text, isText := option.value.(string); isText {
			o[option.name+"_base64"] = []byte(text)
		} else {
			o[option.name] = option.value
		}
	}
	return o
}

func (o object) encode() []byte {
	body, err := json.Marshal(o)
	if err != nil {
		panic(err) // This package stores only types that have an encoding.
	}
	return body
}

// A duration is sent in milliseconds, rounded up.
type duration time.Duration

func (d duration) String() string {
	ms := time.Duration(d).Milliseconds()
	if time.Duration(d)%time.Millisecond > 0 {
		ms++
	}
	return strconv.FormatInt(ms, 10) + "ms"
}

func (d duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// A number may have quotes in JSON, or be null.
type number uint64

func (n *number) UnmarshalJSON(text []byte) error {
	if string(text) == "null" {
		return nil
	}
	value, err := strconv.ParseUint(strings.Trim(string(text), `"`), 10, 64)
	*n = number(value)
	return err
}

func (n number) milliseconds() time.Duration { return time.Duration(n) * time.Millisecond }

// An item has the fields of all small replies, entries, jobs, records and events.
type item struct {
	Key         string
	KeyBase64   []byte `json:"key_base64"`
	Value       *string
	ValueBase64 []byte `json:"value_base64"`
	Tag         Tag
	Bytes       number
	TTL         number `json:"ttl_ms"`
	ID          number
	Token       number
	Attempt     number
	State       string
	Left        number `json:"left_ms"`
	Position    number
	Tags        []number
	Error       Code
	Message     string
}

func (i *item) key() string { return i.Key + string(i.KeyBase64) }

func (i *item) value() []byte {
	if i.Value != nil {
		return []byte(*i.Value)
	}
	return i.ValueBase64
}

func (i *item) err() error {
	if i.Error == "" {
		return nil
	}
	return &Error{Code: i.Error, Message: i.Message, Key: i.key()}
}

// clone never returns nil, which JSON would spell as null.
func clone(value []byte) []byte { return append([]byte{}, value...) }
