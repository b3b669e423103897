// Package areg is a client of the HTTP API of an areg cluster.
//
// Keys are strings of any bytes. A [Client] fails over between its gateways, and
// repeats a request only if that is safe. If a write fails with [ErrUnknown], it
// may take effect now, later or never. Any other error means that it had no effect,
// except as noted at [Client.FencedGet] and [MaxAttempts].
package areg

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

// Config describes a Client. Only URLs and Token are required.
type Config struct {
	URLs  []string    // the gateways, in the order in which they are tried
	Token string      // the token of a user
	Pool  string      // default: the pools of the cluster file
	TLS   *tls.Config // default: trust the system's certificates

	// Timeout limits the work of one request in the cluster (default: 5 s).
	// The client waits a quarter longer for the reply. A call fails when it has
	// tried every gateway and this time is over, or when its context ends.
	Timeout time.Duration
}

// A Client is safe for use by many goroutines.
type Client struct {
	config    Config
	transport *http.Transport
	current   atomic.Int32  // the index of the gateway in use
	silence   time.Duration // after which a stream counts as broken
	lifetime  context.Context
	stop      context.CancelFunc
}

// EnvConfig reads AREG_URL, with commas between the gateways, and AREG_TOKEN.
func EnvConfig() Config {
	urls := strings.Fields(strings.ReplaceAll(os.Getenv("AREG_URL"), ",", " "))
	return Config{URLs: urls, Token: os.Getenv("AREG_TOKEN")}
}

// New checks the configuration and returns a client. It does not connect yet.
func New(config Config) (*Client, error) {
	config.Token = strings.TrimSpace(config.Token)
	switch {
	case len(config.URLs) == 0:
		return nil, invalid("no gateway is given; set AREG_URL or Config.URLs")
	case config.Token == "" || strings.IndexFunc(config.Token, func(r rune) bool { return r <= ' ' || r > '~' }) >= 0:
		return nil, invalid("the token is missing or malformed; set AREG_TOKEN or Config.Token")
	case config.Timeout < 0:
		return nil, invalid("the timeout is negative")
	case config.Timeout == 0:
		config.Timeout = 5 * time.Second
	}
	config.URLs = append([]string(nil), config.URLs...)
	for i, address := range config.URLs {
		u, err := url.Parse(address)
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
		if !isHTTP || u.Host == "" || strings.ContainsAny(address, "?#") {
			return nil, invalid(fmt.Sprintf("%q is not a URL like http://host:7690", address))
		}
		config.URLs[i] = strings.TrimRight(address, "/")
	}
	c := &Client{config: config, silence: 15 * time.Second}
	c.lifetime, c.stop = context.WithCancel(context.Background())
	c.transport = &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: config.Timeout}).DialContext,
		TLSClientConfig:     config.TLS,
		TLSHandshakeTimeout: config.Timeout,
		MaxIdleConnsPerHost: 256,
		// Close before the gateway does: a write that meets its close has an unknown outcome.
		IdleConnTimeout:    25 * time.Second,
		DisableCompression: true,
	}
	return c, nil
}

// Close stops renewing all leases, without releasing them, and closes idle
// connections. Calls and watches end with their own contexts.
func (c *Client) Close() {
	c.stop()
	c.transport.CloseIdleConnections()
}

// An effect tells whether a request writes, and whether it may be sent twice.
type effect int

const (
	reads      effect = iota
	writes            // never repeated after it may have arrived
	repeatable        // a write whose second copy does no harm, even if it arrives late
)

// A request is one call of the API, with all its tries.
type request struct {
	effect  effect
	route   string
	query   url.Values
	header  http.Header
	body    []byte
	timeout time.Duration // default: that of the client
	waitEnd time.Time     // of a long poll

	// These describe the try that has succeeded.
	sent        time.Time
	replyHeader http.Header
}

func newRequest(effect effect, route string, body []byte, options []Option, more ...Option) *request {
	r := &request{effect: effect, route: route, query: url.Values{}, header: http.Header{}, body: body}
	for _, list := range [][]Option{options, more} {
		for _, option := range list {
			r.query.Set(option.name, fmt.Sprint(option.value))
		}
	}
	return r
}

// call makes a request about one key. See do for the result.
func (c *Client) call(
	ctx context.Context, effect effect, route, key string, body []byte, result any, options ...Option,
) error {
	return c.do(ctx, newRequest(effect, route, body, options, Option{"key", key}), result)
}

// do tries a request at one gateway after the other. The result is nil, a
// *[]byte for the body, or a pointer to what its JSON is decoded into.
func (c *Client) do(ctx context.Context, r *request, result any) error {
	if r.timeout == 0 {
		r.timeout = c.config.Timeout
	}
	start, isUnknown := time.Now(), false
	for tries := 1; ; tries++ {
		gateway := c.current.Load()
		err := c.try(ctx, gateway, r, result)
		if err == nil {
			return nil
		}
		isUnknown = isUnknown || errors.Is(err, ErrUnknown)
		if isTransient(err) {
			c.leave(ctx, gateway)
			rounds := tries / len(c.config.URLs)
			isOver := rounds > 0 && time.Since(start) >= r.timeout
			if !isOver && (!isUnknown || r.effect == repeatable) && pause(ctx, rounds) {
				continue
			}
			err = interrupted(err, ctx.Err())
		}
		if isUnknown {
			return unsettled(err)
		}
		return err
	}
}

// leave turns to the next gateway, unless another call has done so. A deadline
// of the caller counts as a failure, or short deadlines would never leave a
// paused gateway.
func (c *Client) leave(ctx context.Context, gateway int32) {
	if ctx.Err() != context.Canceled {
		c.current.CompareAndSwap(gateway, (gateway+1)%int32(len(c.config.URLs)))
	}
}

func (c *Client) try(ctx context.Context, gateway int32, r *request, result any) error {
	if ctx.Err() != nil {
		return &Error{Code: ErrUnavailable, Message: "the request was not sent"}
	}
	limit := r.timeout + r.timeout/4
	r.query.Set("timeout", duration(r.timeout).String())
	if wait := time.Until(r.waitEnd); wait > 0 {
		r.query.Set("wait", duration(wait).String())
		limit += wait
	} else if !r.waitEnd.IsZero() {
		r.query.Del("wait")
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r.sent = time.Now()
	response, err := c.open(ctx, gateway, r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	r.replyHeader = response.Header
	body, err := io.ReadAll(response.Body)
	if raw, isRaw := result.(*[]byte); err == nil && isRaw {
		*raw = body
	} else if err == nil && result != nil {
		err = json.Unmarshal(body, result)
	}
	if err != nil {
		return r.unanswered(fmt.Sprintf("bad reply from %s: %v", c.config.URLs[gateway], err))
	}
	return nil
}

// This is the gateway's limit for a whole head. A much larger head would get
// an error without a name, which counts as an unknown outcome.
const queryBytesMax = 14 << 10

// open sends a request once, and returns its response if the status is 200.
func (c *Client) open(ctx context.Context, gateway int32, r *request) (*http.Response, error) {
	base, method := c.config.URLs[gateway], http.MethodPost
	if r.effect == reads && r.body == nil {
		method = http.MethodGet
	}
	if c.config.Pool != "" {
		r.query.Set("pool", c.config.Pool)
	}
	query := r.query.Encode()
	if len(query) > queryBytesMax {
		return nil, &Error{Code: ErrTooBig, Message: "a key or an option is too long"}
	}
	var isConnected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { isConnected.Store(true) },
	})
	// The transport may read the body after RoundTrip has returned, when the caller owns it again.
	body := bytes.NewReader(clone(r.body))
	message, err := http.NewRequestWithContext(ctx, method, base+"/v1/"+r.route+"?"+query, body)
	if err != nil {
		return nil, invalid(err.Error())
	}
	message.Header = r.header.Clone()
	message.Header.Set("Authorization", "Bearer "+c.config.Token)
	// Unlike an http.Client, the transport follows no redirects.
	response, err := c.transport.RoundTrip(message)
	switch {
	case err != nil && !isConnected.Load():
		return nil, &Error{Code: ErrUnavailable, Message: fmt.Sprintf("cannot connect to %s: %v", base, err)}
	case err != nil:
		return nil, r.unanswered(fmt.Sprintf("no reply from %s: %v", base, err))
	case response.StatusCode == http.StatusOK:
		return response, nil
	}
	defer response.Body.Close()
	code := Code(response.Header.Get("Areg-Error"))
	if code == "" {
		return nil, r.unanswered(fmt.Sprintf("%s replied %q without the name of an error", base, response.Status))
	}
	details := item{Message: response.Status}
	_ = json.NewDecoder(response.Body).Decode(&details) // The header alone tells the outcome.
	if code == ErrUnknown {
		return nil, r.unanswered(details.Message)
	}
	return nil, &Error{Code: code, Message: details.Message, Key: details.key(), Tag: details.Tag}
}

// unanswered returns the error of a try that may have reached the cluster.
func (r *request) unanswered(message string) error {
	if r.effect == reads {
		return &Error{Code: ErrUnavailable, Message: message}
	}
	return &Error{Code: ErrUnknown, Message: message}
}

// pause sleeps for a random time that grows with the failures, up to half a
// second. It reports whether the context is still alive.
func pause(ctx context.Context, failures int) bool {
	if failures > 8 {
		failures = 8
	}
	if failures > 0 {
		// Before Go 1.20, math/rand gives all processes the same numbers.
		least := time.Millisecond << failures
		timer := time.NewTimer(least + time.Duration(time.Now().UnixNano())%least)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
