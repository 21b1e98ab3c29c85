package odradektest

import (
	"testing"
	"time"
)

// Chaos holds the options of a run of failures. A field that is zero has the default of `odradek chaos`.
type Chaos struct {
	// Seed chooses the failures. If it is zero, the broker chooses a seed at random.
	Seed int
	// Duration is the time in which failures happen.
	Duration time.Duration
	// Patience is how long the application may make no progress before the run reports it as stalled.
	Patience time.Duration
	// Expect has pairs such as "orders:invoices": each key of the first topic must reach the second topic.
	// With "orders:invoices,orders.DLT", either output will do.
	Expect []string
	// ExactlyOnce makes it an error if an expected key arrives twice.
	ExactlyOnce bool
	// EachRecord demands as many results for a key as it has input records.
	EachRecord bool
	// Aggregates declares that one result for each key of a feed is enough.
	Aggregates bool
	// Match is what an output shares with its input, such as "header:trace" or "key=field:orderId".
	Match string
	// Feed has the topics that get steady input.
	Feed []Feed
	// FeedRate is the number of records per second of each feed.
	FeedRate int
	// Allow has the kinds of verdict to accept, such as "doubled".
	Allow []string
	// Verdict fails the test if the run has proved nothing, unless Lenient is set. Strict is the default.
	Strict, Lenient bool
}

// A Feed is the steady input of one topic during a run of failures.
type Feed struct {
	Topic string `json:"topic"`
	// Records has one JSON record in each line, with {{n}} for a running number. If it is empty, records are made up.
	Records string `json:"records,omitempty"`
}

// A Judgement is the result of a run of failures.
type Judgement struct {
	Seed int
	// Verdicts is empty if the run has found nothing wrong with the application.
	Verdicts []Entry
	// Allowed has the verdicts that Chaos.Allow accepts.
	Allowed []Entry
	// Checks says how many records and failures each check has covered.
	Checks []Entry
	// ProvedNothing is true if no failure has met any traffic, or if a check has covered nothing.
	ProvedNothing bool
	// Text is the report as `odradek chaos` prints it.
	Text string
}

// Chaos begins a chaos run in a cluster, and returns its seed at once. The failures wait for the application.
func (b *Broker) Chaos(t testing.TB, c Chaos) int {
	t.Helper()
	input := fields{
		"seed": c.Seed, "expect": c.Expect, "exactlyOnce": c.ExactlyOnce, "match": c.Match,
		"feed": c.Feed, "feedRate": c.FeedRate, "allow": c.Allow,
	}.withoutZeros()
	if c.EachRecord || c.Aggregates {
		input["eachRecord"] = c.EachRecord
	}
	if c.Strict || c.Lenient {
		input["strict"] = c.Strict
	}
	for name, duration := range map[string]time.Duration{"duration": c.Duration, "patience": c.Patience} {
		if duration != 0 {
			input[name] = milliseconds(duration)
		}
	}
	return call[struct{ Seed int }](t, b, "POST /chaos", input).Seed
}

// Processed tells the chaos run that the application has processed these keys of a topic, for example into a database.
func (b *Broker) Processed(t testing.TB, topic string, keys ...string) {
	t.Helper()
	records := make([]fields, len(keys))
	for i, key := range keys {
		records[i] = fields{"topic": topic, "key": key}
	}
	call[any](t, b, "POST /processed", fields{"records": records})
}

// ProcessedAt tells the chaos run that the application has processed the record at an offset, which needs no key.
func (b *Broker) ProcessedAt(t testing.TB, topic string, partition int, offset int64) {
	t.Helper()
	record := fields{"topic": topic, "partition": partition, "offset": offset}
	call[any](t, b, "POST /processed", fields{"records": []fields{record}})
}

// Verdict waits until the failures are over and the application has caught up, and returns the result.
func (b *Broker) Verdict(t testing.TB) Judgement {
	t.Helper()
	return call[Judgement](t, b, "GET /verdict", nil)
}
