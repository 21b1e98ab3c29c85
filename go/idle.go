package odradektest

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// WithIdle returns the same broker, whose WaitForIdle and Use also wait until idle returns true. It says whether a service
// has finished what follows its commits, such as the rows of an outbox. If each Service has one, they need no quiet time.
// The name is the group of the service, or any name if it has none. idle runs in a goroutine of its own.
func (b *Broker) WithIdle(service string, idle func() (bool, error)) *Broker {
	changed := *b
	changed.idle = map[string]func() (bool, error){}
	maps.Copy(changed.idle, b.idle)
	changed.idle[service] = idle
	return &changed
}

// IdleAtCommit is the function for WithIdle of a service that finishes all work before it commits.
func IdleAtCommit() (bool, error) { return true, nil }

type question struct {
	ID, WithinMs int64
	Service      string
}

// callAnswering is call for a route that may ask whether the services are idle. The broker decides what follows.
func callAnswering[Result any](t testing.TB, b *Broker, route string, input fields) (result Result) {
	t.Helper()
	input["idle"] = strings.Join(slices.Sorted(maps.Keys(b.idle)), ",")
	for {
		response := call[json.RawMessage](t, b, route, input)
		var asking struct{ Question *question }
		must(t, json.Unmarshal(response, &asking))
		if asking.Question == nil {
			must(t, json.Unmarshal(response, &result))
			return result
		}
		route, input = "POST /test/answer", b.answer(*asking.Question)
	}
}

func (b *Broker) answer(asked question) fields {
	answered := make(chan fields, 1)
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				answered <- fields{"id": asked.ID, "error": fmt.Sprint("panic: ", cause)}
			}
		}()
		if isIdle, err := b.idle[asked.Service](); err != nil {
			answered <- fields{"id": asked.ID, "error": fmt.Sprintf("%q", err)}
		} else {
			answered <- fields{"id": asked.ID, "idle": isIdle}
		}
	}()
	select {
	case answer := <-answered:
		return answer
	case <-time.After(time.Duration(asked.WithinMs) * time.Millisecond):
		return fields{"id": asked.ID}
	}
}
