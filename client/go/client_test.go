package areg

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"
)

func TestABadConfigurationIsRefused(t *testing.T) {
	urls := []string{"http://127.0.0.1:7690"}
	for _, config := range []Config{
		{Token: "t"},
		{URLs: urls},
		{URLs: urls, Token: "a\nb"},
		{URLs: urls, Token: "t", Timeout: -1},
		{URLs: []string{"127.0.0.1:7690"}, Token: "t"},
		{URLs: []string{"http://127.0.0.1:7690?a"}, Token: "t"},
	} {
		if _, err := New(config); !errors.Is(err, ErrInvalid) {
			t.Errorf("%+v gives %v", config, err)
		}
	}
}

func TestAWriteWithoutANamedReplyIsUnknownAndNotRepeated(t *testing.T) {
	f := setUp(t)
	for name, fault := range map[string]fault{"lost": loseReply, "cut": cutReply, "unnamed": replyWithoutName} {
		client := f.faulty("counter", fault)
		// Go's transport repeats some requests on a connection that was used before.
		f.fails(errorOf(client.Get(f.ctx, f.key(name))), ErrNotFound)
		f.fails(errorOf(client.Increment(f.ctx, f.key(name), 1)), ErrUnknown)
		f.has(f.key(name), "1")
		f.ok(errorOf(client.Increment(f.ctx, f.key(name), 1))) // The client has left that gateway.
		f.has(f.key(name), "2")
	}
}

func TestNoWriteThatCouldCountTwiceIsRepeated(t *testing.T) {
	f := setUp(t)
	ctx, value := f.ctx, []byte("v")
	f.fails(errorOf(f.faulty("kv", loseReply).Put(ctx, f.key("a"), value)), ErrUnknown)
	f.fails(errorOf(f.faulty("delete", loseReply).Delete(ctx, f.key("a"))), ErrUnknown)
	f.fails(f.faulty("fenced/put", loseReply).FencedPut(ctx, f.key("b"), 1, value), ErrUnknown)
	f.fails(errorOf(f.faulty("queue/push", loseReply).Queue(f.key("c")).Push(ctx, value)), ErrUnknown)
	f.fails(errorOf(f.faulty("log/batch", loseReply).Log(f.key("d")).Append(ctx, Record{})), ErrUnknown)
}

func TestAReadGoesOnAtTheNextGateway(t *testing.T) {
	f := setUp(t)
	f.put(f.key("a"), "1")
	for _, fault := range []fault{loseReply, cutReply, replyWithoutName, hang} {
		relay := f.relay()
		relay.set("kv", fault)
		client := f.connect(Config{URLs: []string{relay.URL, f.gateways[0]}, Timeout: 2 * time.Second})
		entry, err := client.Get(f.ctx, f.key("a"))
		f.ok(err)
		f.equal(string(entry.Value), "1")
	}
}

func TestAWriteThatHadNoEffectGoesOnAtTheNextGateway(t *testing.T) {
	f := setUp(t)
	dead := os.Getenv("AREG_TEST_DEAD_URL")
	alone := f.connect(Config{URLs: []string{dead}, Timeout: 100 * time.Millisecond})
	f.fails(errorOf(alone.Increment(f.ctx, f.key("n"), 1)), ErrUnavailable)

	f.ok(errorOf(f.connect(Config{URLs: []string{dead, f.gateways[0]}}).Increment(f.ctx, f.key("n"), 1)))
	overloaded := func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.Header().Set("Areg-Error", "unavailable")
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	f.ok(errorOf(f.faulty("counter", overloaded).Increment(f.ctx, f.key("n"), 1)))
	f.has(f.key("n"), "2")
}

func TestACanceledWriteIsUnknownOnlyIfItWasSent(t *testing.T) {
	f := setUp(t)
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	client := f.faulty("kv", func(w http.ResponseWriter, r *http.Request, gateway http.Handler) {
		cancel()
		hang(w, r, gateway)
	})
	for _, want := range []Code{ErrUnknown, ErrUnavailable} {
		_, err := client.Put(ctx, f.key("a"), nil)
		f.fails(err, want)
		f.fails(err, context.Canceled)
	}
}

func TestRefusalsHaveTheirNames(t *testing.T) {
	f := setUp(t)
	stranger := f.connect(Config{URLs: f.gateways, Token: "wrong"})
	f.fails(errorOf(stranger.Put(f.ctx, f.key("a"), nil)), ErrUnauthorized)
	shop := f.connect(Config{URLs: f.gateways, Token: os.Getenv("AREG_TEST_SHOP_TOKEN")})
	f.fails(errorOf(shop.Put(f.ctx, f.key("a"), nil)), ErrDenied)
	f.fails(errorOf(shop.Lock(f.ctx, f.key("a"), time.Second)), ErrDenied)
	f.fails(shop.Watch(f.ctx, f.key("a"), func(Event) error { return nil }), ErrDenied)
	f.fails(errorOf(f.client.Put(f.ctx, f.key("a"), nil, Wait(time.Second))), ErrInvalid)
	f.fails(errorOf(f.client.Put(f.ctx, f.key("a"), make([]byte, 16<<20+1))), ErrTooBig)
}

func TestAKeyOfAnyExcessLengthIsRefused(t *testing.T) {
	f := setUp(t)
	for _, length := range []int{1025, 4700, 4760, 4800, 6000, 1 << 20} {
		key := strings.Repeat("\xff", length)
		f.fails(errorOf(f.client.Put(f.ctx, key, nil)), ErrTooBig)
		f.fails(errorOf(f.client.Lock(f.ctx, key, time.Second)), ErrTooBig)
		f.fails(f.client.Watch(f.ctx, key, func(Event) error { return nil }), ErrTooBig)
	}
	longest := strings.Repeat("\xff", 1024)
	f.ok(f.client.List(f.ctx, longest, func(Entry) error { return nil }, AfterKey(longest)))
}

func TestAClientUsesItsPool(t *testing.T) {
	f := setUp(t)
	other := f.connect(Config{URLs: f.gateways, Pool: "other"})
	f.ok(errorOf(other.Transact(f.ctx, func(txn *Txn) error {
		txn.Put(f.key("a"), nil)
		return nil
	})))
	f.ok(errorOf(other.Get(f.ctx, f.key("a"))))
	f.fails(errorOf(f.client.Get(f.ctx, f.key("a"))), ErrNotFound)
}

func TestTLSNeedsATrustedCertificate(t *testing.T) {
	f := setUp(t)
	urls := []string{os.Getenv("AREG_TEST_TLS_URL")}
	roots := x509.NewCertPool()
	f.equal(roots.AppendCertsFromPEM([]byte(os.Getenv("AREG_TEST_CERTIFICATE"))), true)
	f.ok(errorOf(f.connect(Config{URLs: urls, TLS: &tls.Config{RootCAs: roots}}).Put(f.ctx, f.key("a"), []byte("1"))))
	doubter := f.connect(Config{URLs: urls, Timeout: 100 * time.Millisecond})
	f.fails(errorOf(doubter.Put(f.ctx, f.key("a"), []byte("2"))), ErrUnavailable)
	f.has(f.key("a"), "1")
}
