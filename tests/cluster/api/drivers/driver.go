// The client for Go, as a driver of api_drivers.py.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	areg "areg.invalid/areg.git/client/go"
)

const (
	timeout     = time.Second
	leaseLength = 500 * time.Millisecond
)

type command struct {
	ID                      int
	Op, Key, Value, Request string
	Base                    areg.Tag
	Token                   uint64 `json:",string"`
	Keys                    []string
	WriteCount              int `json:"write_count"`
}

type line map[string]any

type driver struct {
	client   *areg.Client
	locks    sync.Map // by token
	printing sync.Mutex
}

func (d *driver) print(l line) {
	d.printing.Lock()
	defer d.printing.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(l); err != nil {
		log.Fatal(err)
	}
}

func (d *driver) transact(ctx context.Context, c command, reply line) error {
	// Only the context ends a series of conflicts.
	ctx, cancel := context.WithTimeout(ctx, 3*timeout)
	defer cancel()
	var options []areg.Option
	if c.Request != "" {
		options = append(options, areg.Request(c.Request))
	}
	tries := [][]string{}
	result, err := d.client.Transact(ctx, func(txn *areg.Txn) error {
		index := len(tries)
		tries = append(tries, []string{})
		for _, key := range c.Keys {
			value, err := txn.Get(key)
			if err != nil && !errors.Is(err, areg.ErrNotFound) {
				return err
			}
			tries[index] = append(tries[index], string(value))
		}
		for i, key := range c.Keys[:c.WriteCount] {
			count, _ := strconv.Atoi(strings.Split(tries[index][i], ".")[0]) // 0 without a value
			txn.Put(key, []byte(fmt.Sprintf("%d.%s%02x", count+1, c.Value, index)))
		}
		txn.Reply([]byte(strconv.Itoa(index)))
		return nil
	}, options...)
	reply["tries"], reply["reply"] = tries, string(result.Reply)
	return err
}

func (d *driver) run(ctx context.Context, c command, reply line) (err error) {
	value := []byte(c.Value)
	switch c.Op {
	case "get":
		var entry areg.Entry
		if entry, err = d.client.Get(ctx, c.Key); err == nil {
			reply["value"], reply["tag"] = string(entry.Value), entry.Tag
		}
	case "put":
		reply["tag"], err = d.client.Put(ctx, c.Key, value)
	case "update":
		reply["tag"], err = d.client.Put(ctx, c.Key, value, areg.If(c.Base))
	case "create":
		_, err = d.client.Put(ctx, c.Key, value, areg.If(areg.Absent))
	case "delete":
		_, err = d.client.Delete(ctx, c.Key)
	case "increment":
		_, err = d.client.Increment(ctx, c.Key, 1)
	case "append":
		_, err = d.client.Log(c.Key).Append(ctx, areg.Record{Value: value})
	case "lock":
		var lock *areg.Lease
		if lock, err = d.client.Lock(ctx, c.Key, leaseLength, areg.Wait(0)); err == nil {
			lock.Abandon()
			d.locks.Store(lock.Token, lock)
			reply["token"] = strconv.FormatUint(lock.Token, 10)
		}
	case "unlock":
		lock, _ := d.locks.LoadAndDelete(c.Token)
		err = lock.(*areg.Lease).Release(ctx)
	case "fenced_get":
		if value, err = d.client.FencedGet(ctx, c.Key, 0); err == nil {
			reply["value"] = string(value)
		}
	case "fenced_put":
		err = d.client.FencedPut(ctx, c.Key, c.Token, value)
	case "transact":
		err = d.transact(ctx, c, reply)
	case "watch":
		reply["event"] = "error"
		err = d.client.WatchPrefix(ctx, c.Key, func(event areg.Event) error {
			d.print(line{"event": event.Kind, "key": event.Key, "value": string(event.Value), "tag": event.Tag})
			return nil
		})
	default:
		log.Fatalf("unknown op %q", c.Op)
	}
	return err
}

func (d *driver) answer(c command) {
	reply := line{"id": c.ID}
	if err := d.run(context.Background(), c, reply); err != nil {
		reply["error"], reply["message"] = "other", err.Error()
		var named *areg.Error
		if errors.As(err, &named) {
			reply["error"] = string(named.Code)
		}
	}
	d.print(reply)
}

func main() {
	config := areg.EnvConfig()
	config.Timeout = timeout
	client, err := areg.New(config)
	if err != nil {
		log.Fatal(err)
	}
	d := &driver{client: client}
	for commands := json.NewDecoder(os.Stdin); commands.More(); {
		var c command
		if err := commands.Decode(&c); err != nil {
			log.Fatal(err)
		}
		go d.answer(c)
	}
}
