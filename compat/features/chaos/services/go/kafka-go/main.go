// A billing service on kafka-go. It writes an invoice or a dead letter for each order.
package main

import (
	"context"
	"log"
	"os"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"

	"odradek/compat/chaos/order"
)

func main() {
	ctx := context.Background()
	brokers := strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: "billing", Topic: "orders", MaxWait: time.Second})
	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), BatchSize: 1, RequiredAcks: kafka.RequireAll}
	for {
		message, err := reader.FetchMessage(ctx)
		if err != nil {
			log.Println("not fetched:", err)
			continue
		}
		order.Settle(message.Value, func(topic string) error {
			return writer.WriteMessages(ctx, kafka.Message{Topic: topic, Key: message.Key, Value: message.Value})
		})
		order.Retry(func() error { return reader.CommitMessages(ctx, message) })
	}
}
