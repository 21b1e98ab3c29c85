// A billing service on Sarama. It writes an invoice or a dead letter for each order.
package main

import (
	"context"
	"log"
	"os"
	"strings"

	"github.com/IBM/sarama"

	"odradek/compat/chaos/order"
)

type billing struct{ producer sarama.SyncProducer }

func (billing) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (billing) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (b billing) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		order.Settle(message.Value, func(topic string) error {
			key, value := sarama.ByteEncoder(message.Key), sarama.ByteEncoder(message.Value)
			_, _, err := b.producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Key: key, Value: value})
			return err
		})
		session.MarkMessage(message, "")
	}
	return nil
}

func main() {
	brokers := strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	producer, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		log.Fatal(err)
	}
	group, err := sarama.NewConsumerGroup(brokers, "billing", config)
	if err != nil {
		log.Fatal(err)
	}
	for {
		order.Retry(func() error { return group.Consume(context.Background(), []string{"orders"}, billing{producer}) })
	}
}
