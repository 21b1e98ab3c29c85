package helper

import (
	"encoding/json"
	"fmt"
	"odradektest"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// patience is the limit of waits, which is long because other suites share the machine.
const patience = time.Minute

func start(t *testing.T, options ...odradektest.Option) *odradektest.Broker {
	t.Parallel()
	return odradektest.Start(t, options...).WithTimeout(patience)
}

func connect(t *testing.T, broker *odradektest.Broker, options ...kgo.Opt) *kgo.Client {
	defaults := []kgo.Opt{kgo.SeedBrokers(broker.BootstrapServers...), kgo.ClientID("shop"), kgo.MetadataMinAge(100 * time.Millisecond)}
	client, err := kgo.NewClient(append(defaults, options...)...)
	equal(t, err, nil)
	t.Cleanup(client.Close)
	return client
}

func send(t *testing.T, client *kgo.Client, value string) {
	t.Helper()
	equal(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(value)}).FirstErr(), nil)
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %#v, want %#v", got, want)
	}
}

// failingTest keeps the message of Fatalf instead of failing the real test.
type failingTest struct {
	testing.TB
	message string
}

func (f *failingTest) Fatalf(format string, args ...any) {
	f.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func failsWith(t *testing.T, text string, run func(testing.TB)) {
	t.Helper()
	failing, ended := &failingTest{TB: t}, make(chan struct{})
	go func() {
		defer close(ended)
		run(failing)
	}()
	<-ended
	if !strings.Contains(failing.message, text) {
		t.Fatalf("the message %q lacks %q", failing.message, text)
	}
}

func TestClientRetriesAfterAFault(t *testing.T) {
	broker := start(t, odradektest.Topic("orders", 1))
	fault := broker.Inject(t, odradektest.Fault{API: "Produce", Error: "NOT_ENOUGH_REPLICAS", Topic: "orders", Partition: new(0), Times: 2})
	send(t, connect(t, broker), "paid")
	equal(t, broker.WaitForHits(t, fault, 2).Hits, 2)
	equal(t, len(broker.Messages(t, "orders")), 1)
	equal(t, len(broker.Requests(t, "shop", "Produce")), 3)
	equal(t, len(broker.Producers(t)), 1)
	equal(t, len(broker.Transactions(t)), 0)
	equal(t, broker.Clients(t)[0]["clientId"], "shop")

	delay := broker.Inject(t, odradektest.Fault{API: "Fetch", Delay: time.Second, Probability: 0.5, Seed: 1})
	broker.Inject(t, odradektest.Fault{API: "Produce", Disconnect: true, Handled: true, ClientID: "other"})
	broker.RemoveFault(t, delay)
	equal(t, len(broker.Faults(t)), 1)
	broker.ClearFaults(t)
	equal(t, len(broker.Faults(t)), 0)
}

func TestRecordsOutlastAPauseAndARestart(t *testing.T) {
	broker := start(t, odradektest.Topic("orders", 1))
	client := connect(t, broker)
	broker.Pause(t)
	client.Produce(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("paid")}, nil)
	equal(t, len(broker.Messages(t, "orders")), 0)
	broker.Unpause(t)
	equal(t, client.Flush(t.Context()), nil)
	broker.Restart(t)
	send(t, client, "sent")
	equal(t, len(broker.Messages(t, "orders")), 2)
}

func TestRecordsKeepEveryByte(t *testing.T) {
	broker := start(t, odradektest.Topic("orders", 2))
	at := time.UnixMilli(time.Now().UnixMilli() - 5000)
	headers := []odradektest.Header{{Key: "a", Value: []byte{0xff}}, {Key: "a", Value: []byte("é\"\n")}, {Key: "none"}}
	record := odradektest.Record{Key: []byte{0xfe, 0}, Value: []byte{}, Headers: headers, Timestamp: at, Partition: new(1)}
	written := broker.Produce(t, "orders", record, odradektest.Record{Key: []byte("gone"), Partition: new(1)})
	equal(t, written[1], odradektest.Offset{Topic: "orders", Partition: 1, Offset: 1})
	messages := broker.WaitForMessages(t, "orders", 2)
	equal(t, messages[0], odradektest.Message{Topic: "orders", Partition: 1, Timestamp: at, Key: record.Key, Value: []byte{}, Headers: headers})
	equal(t, broker.WaitForMatches(t, "orders", 1, func(m odradektest.Message) bool { return m.Value == nil }), messages[1:])

	broker.Snapshot(t, "two records")
	broker.AdvanceClock(t, 8*24*time.Hour)
	equal(t, broker.Now(t).After(at.Add(8*24*time.Hour)), true)
	equal(t, len(broker.Messages(t, "orders")), 0)
	broker.Restore(t, "two records")
	equal(t, len(broker.Messages(t, "orders")), 2)
	broker.Reset(t)
	equal(t, len(broker.Messages(t, "orders")), 0)
}

func TestLatestReadsATable(t *testing.T) {
	broker := start(t, odradektest.Topic("stock", 1))
	put := func(key string, value []byte) {
		broker.Produce(t, "stock", odradektest.Record{Key: []byte(key), Value: value})
	}
	put("lamp", []byte("1"))
	put("desk", []byte("2"))
	put("desk", nil)
	equal(t, broker.Latest().Messages(t, "stock"), broker.Messages(t, "stock")[:1])
	// Each new record is written while the wait runs.
	next := map[string]string{"1": "2", "2": "3"}
	found := broker.Latest().WaitForMatches(t, "stock", 1, func(m odradektest.Message) bool {
		if value, has := next[string(m.Value)]; has {
			delete(next, string(m.Value))
			put("lamp", []byte(value))
		}
		return string(m.Value) == "3"
	})
	equal(t, found, broker.Messages(t, "stock")[4:])
}

func TestDifferentBytesAreNeverEqual(t *testing.T) {
	broker := start(t, odradektest.Formats(`{"packed":{"value":"msgpack"}}`))
	broker.Produce(t, "ids", odradektest.Record{Value: []byte(`{"ID":9007199254740993,"Rest":[9007199254740993,5]}`)},
		odradektest.Record{Value: []byte("null")})
	var found struct {
		ID   int64
		Rest []any
	}
	messages := broker.Messages(t, "ids")
	messages[0].JSON(t, &found)
	equal(t, []any{found.ID, found.Rest}, []any{int64(9007199254740993), []any{json.Number("9007199254740993"), 5.0}})
	failsWith(t, "no tombstone", func(t testing.TB) { messages[1].JSON(t, &found) })
	broker.Produce(t, "packed", odradektest.Record{ValueJSON: struct{ A []byte }{[]byte{255}}})
	equal(t, broker.Messages(t, "packed")[0].Value, []byte{0x81, 0xa1, 'A', 0xc4, 1, 255})
}

func TestADirectoryWithRecordsIsRefused(t *testing.T) {
	directory := odradektest.Flags("--data-dir=" + t.TempDir())
	own := start(t, directory)
	own.Produce(t, "notes", odradektest.Record{Value: []byte("mine")})
	own.Close()
	_, err := odradektest.Launch(directory, odradektest.Service("billing"))
	equal(t, strings.Contains(fmt.Sprint(err), "no fixture has created it"), true)
	failsWith(t, "no fixture has created it", odradektest.Start(t, directory).Use)
}

func TestSchemasEncodeAndDecode(t *testing.T) {
	schema := filepath.Join(t.TempDir(), "order.avsc")
	equal(t, os.WriteFile(schema, []byte(`{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}`), 0o600), nil)
	broker := start(t, odradektest.Topic("orders", 1), odradektest.SchemaRegistry(), odradektest.Schema("orders-value", schema))
	broker.Produce(t, "orders", odradektest.Record{Value: []byte(`{"id":7}`), ValueSubject: "orders-value"})
	equal(t, broker.Messages(t, "orders")[0].Value, []byte{0, 0, 0, 0, 1, 14})
	equal(t, string(broker.WaitForDecodedMessages(t, "orders", 1)[0].Value), `{"id":7}`)
	equal(t, strings.HasPrefix(broker.SchemaRegistryURL, "http://"), true)
}

func TestGroupCatchesUp(t *testing.T) {
	broker := start(t, odradektest.Topic("orders", 1))
	broker.Produce(t, "orders", odradektest.Record{Value: []byte("paid")})
	client := connect(t, broker, kgo.ConsumerGroup("billing/eu"), kgo.ConsumeTopics("orders"))
	equal(t, client.CommitRecords(t.Context(), client.PollFetches(t.Context()).Records()...), nil)
	equal(t, broker.WaitForGroup(t, "billing/eu", 1).Members[0].ClientID, "shop")
	equal(t, broker.WaitForNoLag(t, "billing/eu", "orders"), []odradektest.Offset{{Topic: "orders", Offset: 1}})
	broker.AdvanceClockKeepingSessions(t, time.Hour)
	equal(t, broker.Events(t, odradektest.EventFilter{Group: "billing/eu", Kind: "assigned"})[0]["cause"], "joined")
	equal(t, broker.GroupEvents(t, "billing/eu")[0]["event"], "join")
	equal(t, broker.Findings(t, "twin-topic"), []odradektest.Finding{})
	broker.WaitForIdle(t)
	broker.Produce(t, "orders", odradektest.Record{Value: []byte("unread")})
	broker.IgnoringTopics("orders").WaitForIdle(t, "billing/eu")
	broker.Clear(t, "orders")
	broker.WaitForIdleLasting(t, time.Millisecond, "billing/eu")
	equal(t, len(broker.Messages(t, "orders")), 0)
	broker.WaitForService(t, "billing/eu", 1)
	client.Close()
	hasty := broker.WithTimeout(time.Millisecond)
	failsWith(t, "service billing/eu is gone", func(t testing.TB) { hasty.WaitForIdle(t) })
	failsWith(t, "did you mean orders", func(t testing.TB) { hasty.WaitForMatches(t, "order", 1, nil) })
	failsWith(t, "not UTF-8", func(t testing.TB) {
		broker.Produce(t, "orders", odradektest.Record{Value: []byte{255}, ValueSubject: "orders-value"})
	})
	equal(t, strings.Contains(broker.Report(t), "service billing/eu is gone"), true)
	broker.ExpectStop(t, "billing/eu")
	broker.WaitForIdle(t)
	broker.ResetWithNodes(t)
	equal(t, broker.Produce(t, "orders", odradektest.Record{Value: []byte("new")})[0].Offset, 0)
}

func TestClusterSurvivesAKill(t *testing.T) {
	cluster := start(t, odradektest.Brokers(3), odradektest.Topic("orders", 1), odradektest.Config("min.insync.replicas", 2))
	client := connect(t, cluster)
	cluster.MoveLeader(t, "orders", 0, 2)
	send(t, client, "before")
	cluster.KillNode(t, 2)
	nodes := cluster.Nodes(t)
	equal(t, []bool{nodes[0].IsRunning, nodes[1].IsRunning}, []bool{true, false})
	send(t, client, "after")
	cluster.StartNode(t, 2)
	cluster.IsolateNode(t, 3)
	cluster.HealNode(t, 3)
	cluster.StopNode(t, 1)
	equal(t, len(cluster.WaitForMessages(t, "orders", 2)), 2)
}

func TestClusterWithAControllerLosesTwoBrokers(t *testing.T) {
	cluster := start(t, odradektest.Brokers(3), odradektest.Controllers(1), odradektest.Topic("orders", 1))
	equal(t, len(cluster.BootstrapServers), 3)
	cluster.MoveLeader(t, "orders", 0, 1)
	cluster.StallNode(t, 3)
	nodes := cluster.Nodes(t)
	equal(t, []any{nodes[2].IsStalled, nodes[3].ID, nodes[3].Roles}, []any{true, 3000, []string{"controller"}})
	cluster.KillNode(t, 2)
	equal(t, cluster.WaitForISR(t, "orders", 0, 1, 3).Leader, 1)
	cluster.ReleaseNode(t, 3)
	cluster.KillNode(t, 1)
	equal(t, cluster.WaitForLeader(t, "orders", 0, 3).ISR, []int{3})
}

func TestChaosGivesAVerdict(t *testing.T) {
	cluster := start(t, odradektest.Brokers(3), odradektest.Topic("orders", 1))
	equal(t, cluster.Chaos(t, odradektest.Chaos{Seed: 7, Duration: 3 * time.Second, Patience: 5 * time.Second, Lenient: true}), 7)
	send(t, connect(t, cluster), "paid")
	cluster.Processed(t, "orders", "order-1")
	cluster.ProcessedAt(t, "orders", 0, 0)
	verdict := cluster.Verdict(t)
	equal(t, verdict.Seed, 7)
	equal(t, verdict.Verdicts, []odradektest.Entry{})
	equal(t, strings.Contains(verdict.Text, "seed"), true)

	feed := []odradektest.Feed{{Topic: "refunds", Records: `{"value":{"id":{{n}}}}`}, {Topic: "returns"}}
	cluster.Chaos(t, odradektest.Chaos{
		Feed: feed, FeedRate: 5, Expect: []string{"refunds:orders"}, Match: "field:id", EachRecord: true,
		Allow: []string{"doubled"}, Lenient: true, Patience: time.Millisecond,
	})
	equal(t, cluster.Verdict(t).Checks[0]["name"], any("refunds:orders"))
}

func TestLoadKeepsOffsets(t *testing.T) {
	broker := start(t, odradektest.Load(os.Getenv("DUMP")), odradektest.SchemaRegistry())
	equal(t, broker.Messages(t, "orders")[0].Offset, 7)
}

func TestSubtestsShareABroker(t *testing.T) {
	broker := start(t, odradektest.Topic("orders", 8))
	for partition := range 8 {
		t.Run(fmt.Sprint(partition), func(t *testing.T) {
			t.Parallel()
			written := broker.Produce(t, "orders", odradektest.Record{Value: []byte("paid"), Partition: &partition})
			equal(t, written, []odradektest.Offset{{Topic: "orders", Partition: partition}})
		})
	}
}

func TestUseResetsTheBrokerForOneTestAtATime(t *testing.T) {
	broker := start(t, odradektest.Topic("orders", 1))
	for id := range 2 {
		t.Run(fmt.Sprint(id), func(t *testing.T) {
			broker.UseWithQuiet(t, time.Millisecond)
			failsWith(t, t.Name(), broker.Use)
			broker.Produce(t, "orders", odradektest.Record{Value: fmt.Appendf(nil, `{"id":%d}`, id)})
			var order struct{ ID int }
			first := broker.Messages(t, "orders")[0]
			first.JSON(t, &order)
			equal(t, order.ID, id)
			failsWith(t, "orders-0 at offset 0", func(t testing.TB) { first.JSON(t, new(string)) })
		})
	}
}

func TestFailuresHaveTheBrokersMessage(t *testing.T) {
	broker := start(t, odradektest.Topic("orders", 1))
	failsWith(t, "num.partitions", func(t testing.TB) { odradektest.Start(t, odradektest.Config("num.partitions", "many")) })
	failsWith(t, "nowhere", func(t testing.TB) { odradektest.Start(t, odradektest.Load("nowhere")) })
	failsWith(t, "NO_SUCH_ERROR", func(t testing.TB) { broker.Inject(t, odradektest.Fault{API: "Produce", Error: "NO_SUCH_ERROR"}) })
	failsWith(t, "orders", func(t testing.TB) { broker.WithTimeout(time.Millisecond).WaitForMessages(t, "orders", 1) })
}

// TestKilled ends its own process group, after which run.sh checks that nothing is left.
func TestKilled(t *testing.T) {
	if os.Getenv("KILL_THE_TEST") == "" {
		t.Skip("run.sh starts this test alone")
	}
	equal(t, syscall.Setpgid(0, 0), nil)
	odradektest.Start(t, odradektest.Brokers(3))
	equal(t, syscall.Kill(-os.Getpid(), syscall.SIGKILL), nil)
	select {}
}

func TestTopicsHaveTheirOptions(t *testing.T) {
	broker := start(t, odradektest.Topics(`{"orders": {"config": {"max.message.bytes": 200}}}`))
	client := connect(t, broker, kgo.ProducerBatchCompression(kgo.NoCompression()))
	send(t, client, "small")
	err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 500)}).FirstErr()
	equal(t, strings.Contains(fmt.Sprint(err), "MESSAGE_TOO_LARGE"), true)
}
