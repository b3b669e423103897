// The shop of the tutorial: a transaction, a job, a leader and a watch.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strconv"
	"time"

	areg "areg.invalid/areg.git/client/go"
)

// order takes one item from the stock. Each id does so only once, however often it is sent.
func order(ctx context.Context, client *areg.Client, id string) (areg.Result, error) {
	return client.Transact(ctx, func(txn *areg.Txn) error {
		value, err := txn.Get("shop/stock")
		if err != nil {
			return err
		}
		stock, err := strconv.Atoi(string(value))
		if err != nil || stock < 1 {
			txn.Reply([]byte("sold out"))
			return err
		}
		txn.Put("shop/stock", []byte(strconv.Itoa(stock-1)))
		txn.Put("shop/orders/"+id, []byte("1 apple"))
		txn.Push("shop/mail", []byte("shop/orders/"+id))
		txn.Reply([]byte("placed"))
		return nil
	}, areg.Request("shop/requests/"+id))
}

func main() {
	ctx := context.Background()
	client, err := areg.New(areg.EnvConfig())
	check(err)
	defer client.Close()
	_, err = client.Put(ctx, "shop/stock", []byte("3"))
	check(err)

	orders := make(chan string, 3)
	go func() {
		check(client.WatchPrefix(ctx, "shop/orders/", func(event areg.Event) error {
			if event.Kind == areg.EventPut {
				orders <- event.Key
			}
			return nil
		}))
	}()

	for _, id := range []string{"1", "2", "3", "4"} {
		result, err := order(ctx, client, id)
		check(err)
		fmt.Printf("order %s: %s\n", id, result.Reply)
	}

	leader, err := client.Lease(ctx, "shop/leader", []byte("go"), 10*time.Second)
	check(err)
	fmt.Println("leader")
	for {
		// This context ends if the lease is lost.
		job, err := client.Queue("shop/mail").Take(leader.Context(), 10*time.Second, areg.Wait(0))
		if errors.Is(err, areg.ErrNotFound) {
			break
		}
		check(err)
		fmt.Printf("mail for %s\n", job.Value)
		check(job.Finish(ctx))
	}
	check(leader.Release(ctx))

	seen := map[string]bool{}
	for len(seen) < 3 {
		seen[<-orders] = true
	}
	fmt.Printf("watched %d orders\n", len(seen))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
