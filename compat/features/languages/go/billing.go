// Package shop has the services of ../cases.js, on franz-go.
package shop

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func runBilling(servers []string) {
	ctx, commits := context.Background(), os.Getenv("COMMITS")
	client, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.AutoCommitMarks())
	must(err)
	defer client.Close()
	var flakyUntil time.Time
	for {
		for _, order := range client.PollFetches(ctx).Records() {
			time.Sleep(300 * time.Millisecond)
			if string(order.Value) == "flaky" && flakyUntil.IsZero() {
				flakyUntil = time.Now().Add(5 * time.Second)
			}
			if time.Now().Before(flakyUntil) {
				client.SetOffsets(map[string]map[int32]kgo.EpochOffset{"orders": {order.Partition: {Epoch: -1, Offset: order.Offset}}})
				break
			}
			if string(order.Value) != "cancelled" {
				must(client.ProduceSync(ctx, &kgo.Record{Topic: "invoices", Value: order.Value}).FirstErr())
			}
			switch {
			case string(order.Value) == "poison":
				return
			case string(order.Value) == "dies":
				select {}
			case commits == "each":
				must(client.CommitRecords(ctx, order))
			case commits == "interval":
				client.MarkCommitRecords(order)
			}
		}
	}
}

func invoiceConsumer(servers []string, group string) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics("invoices"), kgo.DisableAutoCommit())
	must(err)
	return client
}

func runMailer(servers []string) {
	for ctx, client := context.Background(), invoiceConsumer(servers, "mailer"); ; {
		for _, invoice := range client.PollFetches(ctx).Records() {
			time.Sleep(2 * time.Second)
			_ = client.CommitRecords(ctx, invoice)
		}
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
