// Package odradektest runs a Kafka-wire-compatible broker or cluster for a test.
//
//	broker := odradektest.Start(t, odradektest.Topic("orders", 3))
//	client := connect(broker.BootstrapServers...)
//
// The broker is the program odradek, which Start takes from ODRADEK_BIN or from the PATH. Each control takes the test
// that calls it, and fails that test with the broker's message.
package odradektest

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const (
	defaultTimeout = 10 * time.Second
	startLimit     = 2 * time.Minute
	// The broker limits its own stop to 35 seconds.
	stopLimit = 45 * time.Second
	howToGet  = "Put the executable of an Odradek release for your platform on the PATH as odradek, or set ODRADEK_BIN to " +
		"its absolute path. In a clone of Odradek, `npm run executable` builds it."
	ifItCannotRun = "Check that the file is built for this platform and may be executed. On a Linux without glibc, such as " +
		"Alpine, install the npm package odradek, and set ODRADEK_BIN to its command."
)

// An Option holds flags of `odradek start`.
type Option []string

// Flags passes any flags of `odradek start`, such as "--as-version=3.9" or "--log-level=info".
func Flags(flags ...string) Option { return flags }

// Topic creates a topic at the start, and again after each Reset.
func Topic(name string, partitions int) Option {
	return Flags(fmt.Sprintf("--topic=%s:%d", name, partitions))
}

// Topics creates topics with their options. It takes the path of a JSON or YAML file, or that JSON, such as
// `{"orders": {"partitions": 3, "config": {"retention.ms": 60000}}}`.
func Topics(fileOrJSON string) Option { return Flags("--topics=" + fileOrJSON) }

// Brokers starts a cluster, whose nodes can be killed and isolated.
func Brokers(count int) Option { return Flags(fmt.Sprintf("--brokers=%d", count)) }

// Controllers gives a cluster nodes that are only controllers, so that all brokers but one can die.
func Controllers(count int) Option { return Flags(fmt.Sprintf("--controllers=%d", count)) }

// Config sets a key of the broker's configuration.
func Config(key string, value any) Option { return Flags(fmt.Sprintf("--set=%s=%v", key, value)) }

// Seed fills a topic with the records of a file in the format of `odradek consume --json`.
func Seed(topic, file string) Option { return Flags("--seed=" + topic + "=" + file) }

// Formats says what the keys and values of topics hold. It takes the path of a JSON file, or that JSON, such as
// `{"orders": {"key": "long", "value": "json"}}`.
func Formats(fileOrJSON string) Option { return Flags("--formats=" + fileOrJSON) }

// Load starts the broker with the records, groups and schemas in a directory that `odradek dump` has written.
func Load(directory string) Option { return Flags("--load=" + directory) }

// SchemaRegistry also starts a schema registry.
func SchemaRegistry() Option { return Flags("--schema-registry=0") }

// Schema starts the schema registry, and registers the schema in a file.
func Schema(subject, file string) Option {
	return append(SchemaRegistry(), "--schema="+subject+"="+file)
}

// A Broker is a running broker or cluster. Its methods may be called from parallel tests.
type Broker struct {
	// BootstrapServers has host:port of each node.
	BootstrapServers []string
	// SchemaRegistryURL is empty unless an option has started the registry.
	SchemaRegistryURL string
	// ControlsURL is the address of the HTTP controls, which /openapi.json describes.
	ControlsURL string
	// ClusterID is the id that clients get in their metadata.
	ClusterID string

	timeout time.Duration
	ignored string
	latest  bool
	ofUse   useOptions
	idle    map[string]func() (bool, error)
	// isReported says that Use has logged a report, which Start must not repeat.
	isReported *atomic.Bool
	stop       func()
}

// WithTimeout returns the same broker with another limit for its waits. The default is 10 seconds.
func (b *Broker) WithTimeout(timeout time.Duration) *Broker {
	changed := *b
	changed.timeout = timeout
	return &changed
}

// Start returns a broker on free ports when it serves clients. The broker logs to the test. It stops and deletes its data
// when the test and its subtests have ended, and also when the test's process is killed. A failed test gets the Report.
func Start(t testing.TB, options ...Option) *Broker {
	t.Helper()
	broker, err := launch(options, func(line string) { t.Log(line) })
	if err != nil {
		t.Fatalf("%v", err)
	}
	t.Cleanup(broker.Close)
	t.Cleanup(func() {
		t.Helper()
		broker.reportFailure(t)
	})
	return broker
}

// Launch is Start without a test, for a broker that TestMain shares. The broker logs to standard error, and runs until
// Close is called or the process ends.
func Launch(options ...Option) (*Broker, error) {
	return launch(options, func(line string) { fmt.Fprintln(os.Stderr, line) })
}

// Close returns when the broker has stopped and its temporary data is deleted. It may be called more than once.
func (b *Broker) Close() {
	if b.stop != nil {
		b.stop()
	}
}

func launch(options []Option, logLine func(string)) (*Broker, error) {
	flags, ofUse := split(options)
	command, err := commandFor(flags)
	if err != nil {
		return nil, err
	}
	input, err := command.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("odradek: %w", err)
	}
	output, err := command.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("odradek: %w", err)
	}
	command.Stderr = command.Stdout
	if err := command.Start(); err != nil {
		return nil, fmt.Errorf("odradek cannot run: %w. %s", err, ifItCannotRun)
	}

	kill := func() { _ = command.Process.Kill() }
	lines := bufio.NewReader(output)
	limit := time.AfterFunc(startLimit, kill)
	broker, log := readUntilReady(lines)
	limit.Stop()
	if broker == nil {
		log = strings.TrimSpace(log)
		if strings.Contains(log, "libatomic.so") {
			log += ". Install the package libatomic1, or libatomic on Fedora and RHEL."
		}
		return nil, fmt.Errorf("odradek did not start (%v): %s", command.Wait(), log)
	}
	broker.ofUse = ofUse
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for rest := bufio.NewReader(io.MultiReader(strings.NewReader(log), lines)); ; {
			line, err := rest.ReadString('\n')
			if err != nil {
				break
			}
			logLine("odradek: " + strings.TrimSpace(line))
		}
		_ = command.Wait()
	}()
	broker.stop = func() {
		// The flag --owned makes the broker stop when its standard input closes.
		_ = input.Close()
		defer time.AfterFunc(stopLimit, kill).Stop()
		<-ended
	}
	// Use would refuse the directory too, but only after the application has begun to read it.
	if len(ofUse.services) > 0 || ofUse.between != "" {
		if _, err := send[any](broker, "POST /test/claim", nil); err != nil {
			broker.Close()
			return nil, fmt.Errorf("odradek: %w", err)
		}
	}
	return broker, nil
}

func commandFor(flags []string) (*exec.Cmd, error) {
	name := os.Getenv("ODRADEK_BIN")
	if name == "" {
		name = "odradek"
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return nil, fmt.Errorf("odradek is missing: %w. %s", err, howToGet)
	}
	command := exec.Command(path, arguments(flags)...)
	detach(command)
	// The broker would read KAFKA_* and ODRADEK_* as its settings, but they are meant for other programs.
	command.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "KAFKA_") || strings.HasPrefix(variable, "ODRADEK_")
	})
	return command, nil
}

func split(options []Option) (flags []string, ofUse useOptions) {
	for _, option := range options {
		for _, flag := range option {
			// Several options start the schema registry, but the broker accepts that flag only once.
			isRepeated := flag == SchemaRegistry()[0] && slices.Contains(flags, flag)
			if !ofUse.take(flag) && !isRepeated {
				flags = append(flags, flag)
			}
		}
	}
	return flags, ofUse
}

// arguments returns the command line with these flags, and with a default for each flag that is missing.
func arguments(flags []string) []string {
	for name, value := range map[string]string{"--port": "0", "--controls": "0", "--log-level": "error"} {
		if !slices.ContainsFunc(flags, func(flag string) bool { return flag == name || strings.HasPrefix(flag, name+"=") }) {
			flags = append(flags, name+"="+value)
		}
	}
	return append([]string{"start", "--owned"}, flags...)
}

// readUntilReady returns the broker that the process describes in a line of JSON, and all that it has printed before that
// line. The broker is nil if the process has ended first.
func readUntilReady(lines *bufio.Reader) (*Broker, string) {
	var log strings.Builder
	for {
		line, err := lines.ReadString('\n')
		var ready struct{ Bootstrap, SchemaRegistry, Controls, ClusterID string }
		if strings.HasPrefix(line, `{"bootstrap":`) && json.Unmarshal([]byte(line), &ready) == nil {
			return &Broker{
				BootstrapServers:  strings.Split(ready.Bootstrap, ","),
				SchemaRegistryURL: ready.SchemaRegistry,
				ControlsURL:       ready.Controls,
				ClusterID:         ready.ClusterID,
				timeout:           defaultTimeout,
				isReported:        new(atomic.Bool),
			}, log.String()
		}
		log.WriteString(line)
		if err != nil {
			return nil, log.String()
		}
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("odradek: %v", err)
	}
}
