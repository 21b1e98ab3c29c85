package odradektest

import (
	"testing"
	"time"
)

// A Fault makes the broker answer requests of an API with an Error, after a Delay, or with a Disconnect.
type Fault struct {
	// API is the name of a request, such as "Produce".
	API string
	// Error is the name of an error, such as "NOT_ENOUGH_REPLICAS".
	Error      string
	Delay      time.Duration
	Disconnect bool
	// Handled lets the broker handle the request, so that only the answer is lost or replaced.
	Handled bool

	// Topic, Partition and ClientID limit the fault to some requests, unless they are zero.
	Topic     string
	Partition *int
	ClientID  string
	// Times ends the fault after this number of requests, unless it is zero.
	Times int
	// Probability is the share of the requests to affect, unless it is zero. Seed chooses the same requests in each run.
	Probability float64
	Seed        int
}

// An InjectedFault is a fault that the broker applies to requests.
type InjectedFault struct {
	ID          int
	Description string
	// Hits is the number of requests that the fault had affected when the broker returned this value.
	Hits int
}

// Inject switches a fault on until it is removed.
func (b *Broker) Inject(t testing.TB, f Fault) InjectedFault {
	t.Helper()
	input := fields{
		"api": f.API, "error": f.Error, "delayMs": f.Delay.Milliseconds(), "disconnect": f.Disconnect, "handled": f.Handled,
		"topic": f.Topic, "partition": f.Partition, "clientId": f.ClientID,
		"times": f.Times, "probability": f.Probability, "seed": f.Seed,
	}
	return call[InjectedFault](t, b, "POST /faults", input.withoutZeros())
}

// WaitForHits returns the fault when it has affected at least this number of requests.
func (b *Broker) WaitForHits(t testing.TB, fault InjectedFault, hits int) InjectedFault {
	t.Helper()
	return call[InjectedFault](t, b, "GET /faults/{id}", b.waiting(fields{"id": fault.ID, "hits": hits}))
}

// Faults returns the faults that are in effect.
func (b *Broker) Faults(t testing.TB) []InjectedFault {
	t.Helper()
	return call[[]InjectedFault](t, b, "GET /faults", nil)
}

// RemoveFault switches a fault off.
func (b *Broker) RemoveFault(t testing.TB, fault InjectedFault) {
	t.Helper()
	call[any](t, b, "DELETE /faults/{id}", fields{"id": fault.ID})
}

// ClearFaults switches all faults off.
func (b *Broker) ClearFaults(t testing.TB) {
	t.Helper()
	call[any](t, b, "DELETE /faults", nil)
}
