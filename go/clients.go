package odradektest

import (
	"strings"
	"testing"
	"time"
)

// A Group is a group of consumers with its members.
type Group struct {
	GroupID, State string
	Members        []struct{ MemberID, ClientID string }
}

// A Finding is something that goes wrong in the cluster or in a client, with the evidence and what to change.
type Finding struct {
	Kind, Severity, Summary string
	Evidence                []string
	Advice                  string
}

// An Entry is a request, a client, a verdict or the like, with the fields that /openapi.json describes.
type Entry = map[string]any

// WaitForGroup returns a group when it has this number of members, and each member has its partitions and positions.
func (b *Broker) WaitForGroup(t testing.TB, group string, members int) Group {
	t.Helper()
	return call[Group](t, b, "GET /groups/{group}", b.waiting(fields{"group": group, "members": members}))
}

// WaitForService is like WaitForGroup, and declares the group as a service: WaitForIdle and WaitForNoLag fail while it is gone.
func (b *Broker) WaitForService(t testing.TB, group string, members int) Group {
	t.Helper()
	return call[Group](t, b, "GET /groups/{group}", b.waiting(fields{"group": group, "members": members, "service": true}))
}

// ExpectStop lets a group leave or die without failing a wait, until a new member joins it.
func (b *Broker) ExpectStop(t testing.TB, group string) {
	t.Helper()
	call[any](t, b, "POST /groups/{group}/expect-stop", fields{"group": group})
}

// WaitForNoLag returns the offsets of a group when it has committed all records of these topics, or else of all its topics.
func (b *Broker) WaitForNoLag(t testing.TB, group string, topics ...string) []Offset {
	t.Helper()
	input := fields{"group": group, "topics": strings.Join(topics, ",")}
	return call[[]Offset](t, b, "GET /groups/{group}/lag", b.waiting(input))
}

// WaitForIdle returns when these groups, or else all groups with members, have committed all records, no transaction is
// open, and the functions of WithIdle return true. Unless each service has one, nothing must have been written for
// 100 ms. Each group of WaitForService must be running.
func (b *Broker) WaitForIdle(t testing.TB, groups ...string) {
	t.Helper()
	callAnswering[any](t, b, "GET /idle", b.waiting(fields{"groups": strings.Join(groups, ","), "ignoreTopics": b.ignored}))
}

// WaitForIdleLasting is WaitForIdle with another time without writes.
func (b *Broker) WaitForIdleLasting(t testing.TB, quiet time.Duration, groups ...string) {
	t.Helper()
	input := fields{"groups": strings.Join(groups, ","), "ignoreTopics": b.ignored, "quietMs": quiet.Milliseconds()}
	callAnswering[any](t, b, "GET /idle", b.waiting(input))
}

// IgnoringTopics returns the same broker, whose WaitForIdle leaves out the lag and the writes of these topics.
func (b *Broker) IgnoringTopics(topics ...string) *Broker {
	changed := *b
	changed.ignored = strings.Join(topics, ",")
	return &changed
}

// Findings returns the findings, apart from the kinds to ignore.
func (b *Broker) Findings(t testing.TB, ignore ...string) []Finding {
	t.Helper()
	return call[[]Finding](t, b, "GET /findings", fields{"ignore": strings.Join(ignore, ",")})
}

// Report returns a screen of text for a failed test: its likely cause, and what the broker has seen.
func (b *Broker) Report(t testing.TB) string {
	t.Helper()
	return call[struct{ Text string }](t, b, "GET /report", nil).Text
}

// Requests returns the last requests. An empty client id or API selects all clients or all APIs.
func (b *Broker) Requests(t testing.TB, clientID, api string) []Entry {
	t.Helper()
	return call[[]Entry](t, b, "GET /requests", fields{"clientId": clientID, "api": api})
}

// Clients returns the connected clients with their software.
func (b *Broker) Clients(t testing.TB) []Entry {
	t.Helper()
	return call[[]Entry](t, b, "GET /clients", nil)
}

// EventFilter selects events. An empty field selects all.
type EventFilter struct {
	Topic, Group, ClientID, Kind string
	// WithTools includes the console and the commands that only look.
	WithTools bool
}

// Events returns what has happened, as odradek watch --json prints it.
func (b *Broker) Events(t testing.TB, filter EventFilter) []Entry {
	t.Helper()
	input := fields{"topic": filter.Topic, "groupId": filter.Group, "clientId": filter.ClientID, "kind": filter.Kind, "withTools": filter.WithTools}
	return call[[]Entry](t, b, "GET /events", input)
}

// GroupEvents returns the joins and rebalances of a group with their reasons.
func (b *Broker) GroupEvents(t testing.TB, group string) []Entry {
	t.Helper()
	return call[[]Entry](t, b, "GET /groups/{group}/events", fields{"group": group})
}

// Producers returns the idempotent and transactional producers of each partition.
func (b *Broker) Producers(t testing.TB) []Entry {
	t.Helper()
	return call[[]Entry](t, b, "GET /producers", nil)
}

// Transactions returns the transactional ids with their last transactions.
func (b *Broker) Transactions(t testing.TB) []Entry {
	t.Helper()
	return call[[]Entry](t, b, "GET /transactions", nil)
}
