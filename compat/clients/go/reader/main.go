// A reader on a client for Go; see bench/waits/readers.ts.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type printer struct{}

func (printer) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (printer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		fmt.Println(string(message.Value))
		session.MarkMessage(message, "")
	}
	return nil
}

func readWithSarama(bootstrap, name string) error {
	group, err := sarama.NewConsumerGroup([]string{bootstrap}, name, sarama.NewConfig())
	for err == nil {
		err = group.Consume(context.Background(), []string{name}, printer{})
	}
	return err
}

func readWithFranz(bootstrap, name string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.ConsumerGroup(name), kgo.ConsumeTopics(name))
	for err == nil {
		client.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) { fmt.Println(string(record.Value)) })
	}
	return err
}

func readWithKafkaGo(bootstrap, name string) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{bootstrap}, GroupID: name, Topic: name})
	for {
		message, err := reader.ReadMessage(context.Background())
		if err != nil {
			return err
		}
		fmt.Println(string(message.Value))
	}
}

func main() {
	readers := map[string]func(string, string) error{"franz-go": readWithFranz, "sarama": readWithSarama, "kafka-go": readWithKafkaGo}
	panic(readers[os.Args[1]](os.Args[2], os.Args[3]))
}
