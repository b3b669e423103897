package areg

import (
	"context"
	"io"
	"math"
	"net/http"
	"sort"
	"strings"
	"testing"
	"time"
)

// watch returns the events of the test's keys, as lines like "put a 1".
func (f *fixture) watch(client *Client) <-chan string {
	lines := make(chan string, 100)
	f.background(func(ctx context.Context) error {
		return client.WatchPrefix(ctx, f.key(""), func(event Event) error {
			name := strings.TrimPrefix(event.Key, f.key(""))
			lines <- strings.TrimSpace(string(event.Kind) + " " + name + " " + string(event.Value))
			return nil
		})
	})
	return lines
}

// untilCurrent returns the sorted events before the next EventCurrent.
func (f *fixture) untilCurrent(events <-chan string) (lines []string) {
	for line := receive(f, events); line != "current"; line = receive(f, events) {
		lines = append(lines, line)
	}
	sort.Strings(lines)
	return lines
}

func TestAWatchReportsOnlyWhatChangedWhileItHadNoGateway(t *testing.T) {
	f := setUp(t)
	for _, name := range []string{"same", "changed", "gone\xff"} {
		f.put(f.key(name), "1")
	}
	first, second := f.relay(), f.relay()
	second.set("watch", refuse)
	events := f.watch(f.connect(Config{URLs: []string{first.URL, second.URL}}))
	f.equal(f.untilCurrent(events), []string{"put changed 1", "put gone\xff 1", "put same 1"})

	first.set("watch", refuse)
	first.CloseClientConnections()
	f.equal(receive(f, events), "unavailable")
	f.put(f.key("changed"), "2")
	f.put(f.key("new"), "2")
	f.ok(errorOf(f.client.Delete(f.ctx, f.key("gone\xff"))))
	second.set("watch", nil)
	f.equal(f.untilCurrent(events), []string{"delete gone\xff", "put changed 2", "put new 2"})

	f.ok(errorOf(f.client.Delete(f.ctx, f.key("same"))))
	f.equal(receive(f, events), "delete same")
}

func TestAWatchLeavesASilentGateway(t *testing.T) {
	f := setUp(t)
	f.put(f.key("a"), "1")
	client := f.faulty("watch", func(w http.ResponseWriter, r *http.Request, gateway http.Handler) {
		w.(http.Flusher).Flush()
		hang(w, r, gateway)
	})
	client.silence = 2 * time.Second
	f.equal(f.untilCurrent(f.watch(client)), []string{"put a 1", "unavailable"})
}

func TestAWatchOfOneKeyHasLargeValuesAndEndsWithItsContext(t *testing.T) {
	f := setUp(t)
	value := strings.Repeat("line\n", 1<<18)
	tag := f.put(f.key("a"), value)
	f.put(f.key("ab"), "other")
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	var tags []Tag
	f.fails(f.client.Watch(ctx, f.key("a"), func(event Event) error {
		if event.Kind == EventCurrent {
			cancel()
		} else {
			f.equal(string(event.Value) == value, true)
			tags = append(tags, event.Tag)
		}
		return nil
	}), context.Canceled)
	f.equal(tags, []Tag{tag})
}

func (f *fixture) append(value string, tags ...uint64) uint64 {
	f.Helper()
	position, err := f.client.Log(f.key("log")).Append(f.ctx, Record{Value: []byte(value), Tags: tags})
	f.ok(err)
	return position
}

func TestAFollowerGetsEachRecordOnceAcrossGatewaysAndNoneOfANewLog(t *testing.T) {
	f := setUp(t)
	first, second := f.relay(), f.relay()
	log := f.connect(Config{URLs: []string{first.URL, second.URL}}).Log(f.key("log"))
	values := make(chan string, 100)
	f.append("a")
	result := f.background(func(ctx context.Context) error {
		return log.Follow(ctx, func(record Record) error {
			values <- string(record.Value)
			return nil
		})
	})
	f.equal(receive(f, values), "a")
	first.set("log/follow", refuse)
	first.CloseClientConnections()
	f.append("\xff")
	f.equal(receive(f, values), "\xff")

	second.set("log/follow", refuse)
	second.CloseClientConnections()
	f.ok(errorOf(f.client.Delete(f.ctx, f.key("log"))))
	for _, value := range []string{"x", "y", "z"} {
		f.append(value)
	}
	first.set("log/follow", nil)
	f.fails(receive(f, result), ErrStale)
	f.equal(len(values), 0)
}

func TestALogIsReadInPagesByTagAndBackward(t *testing.T) {
	f := setUp(t)
	log := f.client.Log(f.key("log"))
	a := f.append("a", math.MaxUint64)
	c, err := log.AppendBatch(f.ctx, []Record{{Value: []byte("b")}, {Value: []byte("c")}}, After(a))
	f.ok(err)
	f.fails(errorOf(log.Append(f.ctx, Record{}, After(a))), ErrStale)
	values := func(page Page, err error) (text string) {
		f.ok(err)
		for _, record := range page.Records {
			text += string(record.Value)
		}
		return text
	}

	page, err := log.Read(f.ctx, Limit(1))
	f.ok(err)
	f.equal(page.Records, []Record{{Value: []byte("a"), Tags: []uint64{math.MaxUint64}, Position: a, LogID: page.ID}})
	f.equal(page.More, true)
	f.equal(values(log.Read(f.ctx, From(page.Next), LogID(page.ID))), "bc")
	f.equal(values(log.Read(f.ctx, Tagged(math.MaxUint64))), "a")
	f.equal(values(log.ReadBack(f.ctx)), "cba")
	f.equal(values(log.Read(f.ctx, From(c+1), Wait(50*time.Millisecond))), "")

	f.ok(log.Trim(f.ctx, c))
	f.equal(values(log.Read(f.ctx)), "c")
	tail, err := log.Tail(f.ctx)
	f.ok(err)
	f.equal(tail, Tail{ID: page.ID, Last: c, Trimmed: c - 1})
	f.fails(log.Follow(f.ctx, func(Record) error { return io.EOF }, From(a)), ErrStale)
}
