package odradektest

import (
	"strings"
	"testing"
	"time"
)

// This package reads these options itself: they are no flags of the broker.
const (
	serviceOption = "--service="
	betweenOption = "--between="
	strictOption  = "--strict="
)

// useOptions are the options for Use.
type useOptions struct {
	services []string
	between  string
	// strict is empty if the broker chooses.
	strict string
}

// take returns whether a flag is one of these options.
func (u *useOptions) take(flag string) bool {
	if group, found := strings.CutPrefix(flag, serviceOption); found {
		u.services = append(u.services, group)
	} else if step, found := strings.CutPrefix(flag, betweenOption); found {
		u.between = step
	} else if choice, found := strings.CutPrefix(flag, strictOption); found {
		u.strict = choice
	} else {
		return false
	}
	return true
}

// Service declares the group of an application that keeps running between tests. Use waits for it.
func Service(group string) Option { return Option{serviceOption + group} }

// Between says whether Use begins a test with "clear" or with "reset". By default it resets only without a Service.
func Between(step string) Option { return Option{betweenOption + step} }

// Strict makes Use fail a test that causes a warning that tests may affect each other. That is the default with a Service.
func Strict() Option { return Option{strictOption + "true"} }

// Lenient turns Strict off, so that such a warning is only logged.
func Lenient() Option { return Option{strictOption + "false"} }

// Use gives a shared broker to one test, which begins with its services ready and its topics empty. When the test ends,
// Use waits until the services have finished its records, and fails it if one of them has crashed. Without a Service or
// Between, the test begins with ResetWithNodes. Tests that use one broker must not run in parallel.
func (b *Broker) Use(t testing.TB) {
	t.Helper()
	b.use(t, fields{})
}

// UseWithQuiet is Use for a service that writes late: the test ends when nothing has been written for this time.
func (b *Broker) UseWithQuiet(t testing.TB, quiet time.Duration) {
	t.Helper()
	b.use(t, fields{"quietMs": quiet.Milliseconds()})
}

func (b *Broker) use(t testing.TB, end fields) {
	t.Helper()
	begin := fields{"title": t.Name(), "services": strings.Join(b.ofUse.services, ","), "between": b.ofUse.between}
	if b.ofUse.strict != "" {
		begin["strict"] = b.ofUse.strict == "true"
	}
	// Without a limit, the broker gives a service more time for its first join.
	if b.timeout != defaultTimeout {
		begin = b.waiting(begin)
	}
	callAnswering[any](t, b, "POST /test/begin", begin)
	t.Cleanup(func() {
		t.Helper()
		end["failed"] = t.Failed()
		result := callAnswering[testResult](t, b, "POST /test/end", end)
		if result.Failure != "" {
			t.Errorf("odradek: %s", result.Failure)
		}
		for _, warning := range result.Warnings {
			// A passed test shows its log only with -v, which also shows the warnings in the broker's own log.
			if t.Failed() && !strings.Contains(result.Report, warning) {
				t.Log("odradek: " + warning)
			}
		}
		if result.Report != "" {
			t.Log(result.Report)
			if b.isReported != nil {
				b.isReported.Store(true)
			}
		}
	})
}

type testResult struct {
	Failure, Report string
	Warnings        []string
}

// reportFailure logs the report if the test has failed, and the broker still runs and has seen activity.
func (b *Broker) reportFailure(t testing.TB) {
	t.Helper()
	if !t.Failed() || b.isReported.Load() {
		return
	}
	if result, err := send[testResult](b, "POST /test/summary", fields{"failed": true}); err == nil && result.Report != "" {
		t.Log(result.Report)
	}
}
