package odradektest

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Now returns the time of the broker's clock, which records, groups and transactions follow.
func (b *Broker) Now(t testing.TB) time.Time {
	t.Helper()
	return call[struct{ Now time.Time }](t, b, "GET /clock", nil).Now
}

// AdvanceClock sets the clock forward. Whatever is too old then expires at once, including the sessions of group members.
func (b *Broker) AdvanceClock(t testing.TB, by time.Duration) {
	t.Helper()
	call[any](t, b, "POST /clock", fields{"advance": milliseconds(by)})
}

// AdvanceClockKeepingSessions sets the clock forward, while the members of groups keep their sessions.
func (b *Broker) AdvanceClockKeepingSessions(t testing.TB, by time.Duration) {
	t.Helper()
	call[any](t, b, "POST /clock", fields{"advance": milliseconds(by), "keepSessions": true})
}

// Clear removes the records of these topics, or else of all topics, while their clients keep running. It also ends the faults.
func (b *Broker) Clear(t testing.TB, topics ...string) {
	t.Helper()
	call[any](t, b, "POST /clear", b.waiting(fields{"topics": strings.Join(topics, ",")}))
}

// Reset deletes topics, schemas, groups, open transactions and faults, and creates the topics of the start again.
func (b *Broker) Reset(t testing.TB) {
	t.Helper()
	call[any](t, b, "POST /reset", nil)
}

// ResetWithNodes heals and starts all nodes of a cluster, waits for full ISRs, and then does what Reset does.
func (b *Broker) ResetWithNodes(t testing.TB) {
	t.Helper()
	call[any](t, b, "POST /reset", fields{"nodes": true})
}

// Snapshot keeps topics, schemas, committed records and group offsets in memory.
func (b *Broker) Snapshot(t testing.TB, name string) {
	t.Helper()
	call[any](t, b, "POST /snapshots/{name}", fields{"name": name})
}

// Restore replaces all topics, schemas and groups with the contents of a snapshot.
func (b *Broker) Restore(t testing.TB, name string) {
	t.Helper()
	call[any](t, b, "POST /snapshots/{name}/restore", fields{"name": name})
}

func milliseconds(duration time.Duration) string { return fmt.Sprintf("%dms", duration.Milliseconds()) }
