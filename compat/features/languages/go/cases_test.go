package shop

import (
	"os"
	"shop/third_party/odradektest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func number(text string) int {
	value, err := strconv.Atoi(text)
	must(err)
	return value
}

func listIn(variable string) []string {
	return strings.Fields(strings.ReplaceAll(os.Getenv(variable), ",", " "))
}

var sender *kgo.Client

// TestCases runs the steps of ../cases.js.
func TestCases(t *testing.T) {
	options := []odradektest.Option{odradektest.Brokers(number(os.Getenv("BROKERS"))),
		odradektest.Topic("orders", 1), odradektest.Topic("invoices", 1), odradektest.Between(os.Getenv("BETWEEN"))}
	for _, group := range listIn("SERVICES") {
		options = append(options, odradektest.Service(group))
	}
	options = append(options, map[string]odradektest.Option{"true": odradektest.Strict(), "false": odradektest.Lenient()}[os.Getenv("STRICT")])
	if seed := os.Getenv("SEED"); seed != "" {
		options = append(options, odradektest.Seed("prices", seed))
	}
	broker, err := odradektest.Launch(options...)
	must(err)
	defer broker.Close()
	broker = broker.WithTimeout(time.Minute)
	for _, group := range listIn("RUNS") {
		go map[string]func([]string){"billing": runBilling, "mailer": runMailer}[group](broker.BootstrapServers)
	}
	for _, step := range listIn("SETUP") {
		take(t, broker, step)
	}
	for line := range strings.Lines(os.Getenv("TESTS")) {
		words := strings.Fields(line)
		t.Run(words[0], func(t *testing.T) {
			broker.Use(t)
			for _, step := range words[1:] {
				take(t, broker, step)
			}
		})
	}
}

func take(t *testing.T, broker *odradektest.Broker, step string) {
	switch verb, argument, _ := strings.Cut(step, ":"); verb {
	case "write":
		broker.Produce(t, "orders", odradektest.Record{Value: []byte(argument)})
	case "await":
		broker.WaitForMatches(t, "invoices", 1, func(m odradektest.Message) bool { return string(m.Value) == argument })
	case "idle":
		broker.WaitForIdle(t)
	case "kill":
		broker.KillNode(t, number(argument))
	case "count":
		if found := len(broker.Messages(t, "invoices")); found != number(argument) {
			t.Fatalf("found %d invoices", found)
		}
	case "seeded":
		if found := len(broker.Messages(t, "prices")); found != 1 {
			t.Fatalf("found %d prices", found)
		}
	case "joined":
		broker.WaitForGroup(t, argument, 1)
	case "send":
		if sender == nil {
			sender, _ = kgo.NewClient(kgo.SeedBrokers(broker.BootstrapServers...))
		}
		if err := sender.ProduceSync(t.Context(), &kgo.Record{Topic: "invoices", Value: []byte(argument)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	case "read":
		client := invoiceConsumer(broker.BootstrapServers, "reader")
		t.Cleanup(client.Close)
		if found := client.PollFetches(t.Context()).NumRecords(); found != 1 {
			t.Fatalf("read %d invoices", found)
		}
	case "declare":
		broker.WaitForService(t, "billing", 1)
	case "withdraw":
		broker.ExpectStop(t, "billing")
	case "start":
		go runBilling(broker.BootstrapServers)
	default:
		panic(step)
	}
}
