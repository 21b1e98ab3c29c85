package shop

import (
	"context"
	"errors"
	"os"
	"shop/third_party/odradektest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// startOutbox starts a service that commits each order when its invoice is in an outbox, which a relay reads every RELAY_MS.
func startOutbox(servers []string) (idle func() (bool, error)) {
	ctx, outbox, unsent := context.Background(), make(chan []byte, 100), new(atomic.Int64)
	client, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	must(err)
	go func() {
		for {
			for _, order := range client.PollFetches(ctx).Records() {
				unsent.Add(1)
				outbox <- order.Value
				must(client.CommitRecords(ctx, order))
			}
		}
	}()
	go func() {
		for range time.Tick(time.Duration(number(os.Getenv("RELAY_MS"))) * time.Millisecond) {
			for ; len(outbox) > 0; unsent.Add(-1) {
				must(client.ProduceSync(ctx, &kgo.Record{Topic: "invoices", Value: <-outbox}).FirstErr())
			}
		}
	}()
	return func() (bool, error) { return unsent.Load() == 0, nil }
}

func TestOutbox(t *testing.T) {
	broker, err := odradektest.Launch(odradektest.Topic("orders", 1), odradektest.Topic("invoices", 1), odradektest.Service("billing"))
	must(err)
	defer broker.Close()
	broker = broker.WithTimeout(time.Minute).WithIdle("billing", startOutbox(broker.BootstrapServers)).WithIdle("shop", odradektest.IdleAtCommit)
	for _, order := range []string{"first", "not-awaited", "last"} {
		t.Run(order, func(t *testing.T) {
			broker.Use(t)
			broker.Produce(t, "orders", odradektest.Record{Value: []byte(order)})
			if order == "not-awaited" {
				return
			}
			broker.WaitForIdle(t)
			if found := broker.Messages(t, "invoices"); len(found) != 1 || string(found[0].Value) != order {
				t.Fatalf("found %v", found)
			}
		})
	}
	t.Run("failing", func(t *testing.T) {
		broker.WithIdle("billing", func() (bool, error) { return false, errors.New("no such table") }).Use(t)
	})
}
