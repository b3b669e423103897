package areg

// The tests need real gateways. tests/cluster/api/test_go.py starts them, and sets the variables AREG_TEST_*.

import (
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
)

// A fixture has a client of the first gateway, and keys that no other test uses.
type fixture struct {
	*testing.T
	ctx      context.Context // the deadline of all waits
	client   *Client
	gateways []string
}

func setUp(t *testing.T) *fixture {
	gateways := strings.Fields(os.Getenv("AREG_TEST_URLS"))
	if len(gateways) == 0 {
		t.Skip("needs gateways; run tests/cluster/api/test_go.py")
	}
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	f := &fixture{T: t, ctx: ctx, gateways: gateways}
	f.client = f.connect(Config{URLs: gateways[:1]})
	return f
}

func (f *fixture) connect(config Config) *Client {
	if config.Token == "" {
		config.Token = os.Getenv("AREG_TEST_TOKEN")
	}
	client, err := New(config)
	f.ok(err)
	f.Cleanup(client.Close)
	return client
}

func (f *fixture) key(name string) string { return f.Name() + "/" + name }

func (f *fixture) put(key, value string) Tag {
	f.Helper()
	tag, err := f.client.Put(f.ctx, key, []byte(value))
	f.ok(err)
	return tag
}

func (f *fixture) has(key, value string) {
	f.Helper()
	entry, err := f.client.Get(f.ctx, key)
	f.ok(err)
	f.equal(string(entry.Value), value)
}

func (f *fixture) ok(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// fails also checks that an unknown outcome never matches a code that promises no effect.
func (f *fixture) fails(err, want error) {
	f.Helper()
	if !errors.Is(err, want) {
		f.Fatalf("got %v, want %v", err, want)
	}
	for _, code := range []Code{ErrUnavailable, ErrStale, ErrBusy, ErrConflict, ErrNotFound} {
		if errors.Is(err, ErrUnknown) && errors.Is(err, code) {
			f.Fatalf("%v also matches %v", err, code)
		}
	}
}

func (f *fixture) equal(got, want any) {
	f.Helper()
	if !reflect.DeepEqual(got, want) {
		f.Fatalf("got %#v, want %#v", got, want)
	}
}

// errorOf drops the result of a call.
func errorOf[T any](_ T, err error) error { return err }

func receive[T any](f *fixture, channel <-chan T) (value T) {
	f.Helper()
	select {
	case value = <-channel:
	case <-f.ctx.Done():
		f.Fatal("nothing came in time")
	}
	return value
}

// background runs a function until the test ends. The channel gets its result.
func (f *fixture) background(function func(context.Context) error) <-chan error {
	ctx, cancel := context.WithCancel(f.ctx)
	f.Cleanup(cancel)
	result := make(chan error, 1)
	go func() { result <- function(ctx) }()
	return result
}

// A fault handles a request in a relay. It may pass the request on to the gateway.
type fault func(w http.ResponseWriter, r *http.Request, gateway http.Handler)

func refuse(http.ResponseWriter, *http.Request, http.Handler) { panic(http.ErrAbortHandler) }

func loseReply(_ http.ResponseWriter, r *http.Request, gateway http.Handler) {
	gateway.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

func cutReply(w http.ResponseWriter, r *http.Request, gateway http.Handler) {
	gateway.ServeHTTP(httptest.NewRecorder(), r)
	w.Header().Set("Content-Length", "100")
	w.(http.Flusher).Flush()
	panic(http.ErrAbortHandler)
}

func replyWithoutName(w http.ResponseWriter, r *http.Request, gateway http.Handler) {
	gateway.ServeHTTP(httptest.NewRecorder(), r)
	http.Error(w, "from a proxy", http.StatusServiceUnavailable)
}

func hang(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	_, _ = io.Copy(io.Discard, r.Body) // Only then does the server notice a closed connection.
	<-r.Context().Done()
}

// A relay is a proxy in front of the second gateway.
type relay struct {
	*httptest.Server
	mutex  sync.Mutex
	faults map[string]fault // by route
}

func (f *fixture) relay() *relay {
	target, err := url.Parse(f.gateways[1])
	f.ok(err)
	gateway := httputil.NewSingleHostReverseProxy(target)
	gateway.ErrorLog = log.New(io.Discard, "", 0)
	relay := &relay{faults: map[string]fault{}}
	relay.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		relay.mutex.Lock()
		fault := relay.faults[strings.TrimPrefix(r.URL.Path, "/v1/")]
		relay.mutex.Unlock()
		if fault == nil {
			gateway.ServeHTTP(w, r)
		} else {
			fault(w, r, gateway)
		}
	}))
	f.Cleanup(func() {
		relay.CloseClientConnections()
		relay.Close()
	})
	return relay
}

// set gives all further requests of a route this fault, or none.
func (r *relay) set(route string, fault fault) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.faults[route] = fault
}

// faulty returns a client whose first gateway has a fault on one route, and whose second one is sound.
func (f *fixture) faulty(route string, fault fault) *Client {
	relay := f.relay()
	relay.set(route, fault)
	return f.connect(Config{URLs: []string{relay.URL, f.gateways[0]}})
}
