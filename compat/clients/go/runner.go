package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strings"
	"time"
)

const deadline = 60 * time.Second

var (
	bootstrap   = os.Getenv("BOOTSTRAP_SERVERS")
	runID       = fmt.Sprintf("%x", time.Now().UnixMilli())
	uniqueNames int
	scenarios   []scenario
)

// A scenario fails by a panic. Its context ends at the deadline.
type scenario struct {
	name string
	body func(context.Context)
}

// skip is the panic of a scenario that cannot run in this environment.
type skip string

func register(name string, body func(context.Context)) {
	scenarios = append(scenarios, scenario{name, body})
}

// unique returns a name that no earlier run has used, so that a suite can be repeated against the same broker.
func unique(prefix string) string {
	uniqueNames++
	return fmt.Sprintf("%s-%s-%d", prefix, runID, uniqueNames)
}

func numbered(prefix string, count int) []string {
	values := make([]string, count)
	for i := range values {
		values[i] = fmt.Sprint(prefix, i)
	}
	return values
}

func sorted(values []string) []string {
	return slices.Sorted(slices.Values(values))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func get[T any](value T, err error) T {
	must(err)
	return value
}

func equal(what string, found, expected any) {
	if !reflect.DeepEqual(found, expected) {
		panic(fmt.Sprintf("%s: %v instead of %v", what, found, expected))
	}
}

func eventually(ctx context.Context, what string, isTrue func() bool) {
	for !isTrue() {
		if ctx.Err() != nil {
			panic("not " + what)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// restartBroker restarts the broker with its data. The signal is SIGTERM or SIGKILL.
func restartBroker(signal string) {
	restart := os.Getenv("RESTART_COMMAND")
	if restart == "" {
		panic(skip("RESTART_COMMAND is not set, so this broker cannot be restarted"))
	}
	command := exec.Command("bash", "-c", restart)
	command.Env = append(os.Environ(), "SIGNAL="+signal)
	command.Stderr = os.Stderr
	must(command.Run())
}

// failure runs the body, and returns why it has failed (a string) or is skipped (a skip), or nil.
func failure(body func(context.Context)) any {
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	result := make(chan any, 1)
	go func() {
		defer func() {
			reason := recover()
			if _, skipped := reason.(skip); reason != nil && !skipped {
				reason = fmt.Sprintf("%v\n%s", reason, debug.Stack())
			}
			result <- reason
		}()
		body(ctx)
	}()
	select {
	case reason := <-result:
		return reason
	case <-time.After(deadline + 5*time.Second):
		var stacks bytes.Buffer
		must(pprof.Lookup("goroutine").WriteTo(&stacks, 1))
		return fmt.Sprintf("not finished after %s\n%s", deadline, stacks.String())
	}
}

// run prints TAP, like lib/runner.js, for the scenarios whose name contains one of the words, or for all. It returns
// the exit code.
func run(suite string, words []string) int {
	var selected []scenario
	for _, each := range scenarios {
		wanted := len(words) == 0
		for _, word := range words {
			wanted = wanted || strings.Contains(each.name, word)
		}
		if wanted {
			selected = append(selected, each)
		}
	}
	fmt.Printf("TAP version 14\n# %s against %s\n1..%d\n", suite, bootstrap, len(selected))
	passed, failed, skipped := 0, 0, 0
	for i, each := range selected {
		started := time.Now()
		reason := failure(each.body)
		label := fmt.Sprintf("ok %d - %s: %s # ", i+1, suite, each.name)
		duration := fmt.Sprintf("time=%dms", time.Since(started).Milliseconds())
		switch reason := reason.(type) {
		case nil:
			passed++
			fmt.Println(label + duration)
		case skip:
			skipped++
			fmt.Println(label + "SKIP " + string(reason))
		default:
			failed++
			fmt.Printf("not %s%s\n%s\n", label, duration, reason)
		}
	}
	fmt.Printf("# %s: %d passed, %d failed, %d skipped\n", suite, passed, failed, skipped)
	if failed > 0 || len(selected) == 0 {
		return 1
	}
	return 0
}
