// The service of compat/features/shared-application/services/services.js on the clients for Go.
package main

import (
	"context"
	"os"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

var ctx = context.Background()

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func isBilled(order []byte) bool {
	time.Sleep(300 * time.Millisecond)
	if string(order) == "broken" {
		panic("the handler has failed")
	}
	return string(order) != "cancelled"
}

type handler struct{ producer sarama.SyncProducer }

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for order := range claim.Messages() {
		if isBilled(order.Value) {
			_, _, err := h.producer.SendMessage(&sarama.ProducerMessage{Topic: "invoices", Value: sarama.ByteEncoder(order.Value)})
			must(err)
		}
		session.MarkMessage(order, "")
	}
	return nil
}

func withSarama(bootstrap string) {
	producer, err := sarama.NewSyncProducer([]string{bootstrap}, nil)
	must(err)
	config := sarama.NewConfig()
	config.Consumer.Offsets.AutoCommit.Interval = 100 * time.Millisecond
	group, err := sarama.NewConsumerGroup([]string{bootstrap}, "billing", config)
	must(err)
	for {
		must(group.Consume(ctx, []string{"orders"}, handler{producer}))
	}
}

func withFranz(bootstrap string) {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(bootstrap), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	must(err)
	defer client.Close()
	for {
		client.PollFetches(ctx).EachRecord(func(order *kgo.Record) {
			if isBilled(order.Value) {
				must(client.ProduceSync(ctx, &kgo.Record{Topic: "invoices", Value: order.Value}).FirstErr())
			}
			must(client.CommitRecords(ctx, order))
		})
	}
}

func withKafkaGo(bootstrap string) {
	writer := &kafka.Writer{Addr: kafka.TCP(bootstrap), Topic: "invoices"}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{bootstrap}, GroupID: "billing", Topic: "orders"})
	for {
		order, err := reader.FetchMessage(ctx)
		must(err)
		if isBilled(order.Value) {
			must(writer.WriteMessages(ctx, kafka.Message{Value: order.Value}))
		}
		must(reader.CommitMessages(ctx, order))
	}
}

func main() {
	map[string]func(string){"franz-go": withFranz, "sarama": withSarama, "kafka-go": withKafkaGo}[os.Args[1]](os.Args[2])
}
