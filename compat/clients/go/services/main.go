// Services on the clients for Go; see ../../../features/journal/application.js.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

var ctx = context.Background()

type service struct {
	id, group, clientID, from, to string
	bootstrap                     []string
	producer                      sarama.SyncProducer
}

func (s service) say(event string, partition any, offset int64, key []byte) {
	fmt.Println(s.id, event, partition, offset, string(key))
}

func (s service) passesOn(partition any, offset int64, key, value []byte) bool {
	s.say("read", partition, offset, key)
	return s.to != "-" && len(value) > 1
}

func withFranz(s service) error {
	options := []kgo.Opt{kgo.SeedBrokers(s.bootstrap...), kgo.ConsumeTopics(s.from), kgo.ConsumerGroup(s.group)}
	if s.clientID != "-" {
		options = append(options, kgo.ClientID(s.clientID))
	}
	if user != "" {
		options = append(options, kgo.SASL(mechanism))
	}
	client, err := kgo.NewClient(options...)
	for err == nil {
		client.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
			if s.passesOn(record.Partition, record.Offset, record.Key, record.Value) {
				sent := &kgo.Record{Topic: s.to, Key: record.Key, Value: record.Value[1:]}
				err = client.ProduceSync(ctx, sent).FirstErr()
				s.say("wrote", sent.Partition, sent.Offset, sent.Key)
			}
		})
	}
	return err
}

func (service) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (service) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (s service) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for record := range claim.Messages() {
		if s.passesOn(record.Partition, record.Offset, record.Key, record.Value) {
			key, value := sarama.ByteEncoder(record.Key), sarama.ByteEncoder(record.Value[1:])
			partition, offset, err := s.producer.SendMessage(&sarama.ProducerMessage{Topic: s.to, Key: key, Value: value})
			if err != nil {
				return err
			}
			s.say("wrote", partition, offset, key)
		}
		session.MarkMessage(record, "")
	}
	return nil
}

func withSarama(s service) error {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	if s.clientID != "-" {
		config.ClientID = s.clientID
	}
	if user != "" {
		logInSarama(config)
	}
	group, err := sarama.NewConsumerGroup(s.bootstrap, s.group, config)
	if err == nil {
		s.producer, err = sarama.NewSyncProducer(s.bootstrap, config)
	}
	for err == nil {
		err = group.Consume(ctx, []string{s.from}, s)
	}
	return err
}

func withKafkaGo(s service) error {
	config := kafka.ReaderConfig{Brokers: s.bootstrap, GroupID: s.group, Topic: s.from}
	// Without acks, which is its default, the Writer does not learn the offset.
	writer := kafka.Writer{Addr: kafka.TCP(s.bootstrap...), Topic: s.to, RequiredAcks: kafka.RequireAll, BatchSize: 1}
	writer.Completion = func(sent []kafka.Message, err error) {
		if err == nil {
			s.say("wrote", sent[0].Partition, sent[0].Offset, sent[0].Key)
		}
	}
	if s.clientID != "-" {
		config.Dialer = &kafka.Dialer{ClientID: s.clientID}
		writer.Transport = &kafka.Transport{ClientID: s.clientID}
	}
	if user != "" {
		config.Dialer = &kafka.Dialer{ClientID: s.clientID, Timeout: kafka.DefaultDialer.Timeout, SASLMechanism: kafkaGoLogin{}}
		writer.Transport = &kafka.Transport{ClientID: s.clientID, SASL: kafkaGoLogin{}}
	}
	for reader := kafka.NewReader(config); ; {
		record, err := reader.ReadMessage(ctx)
		if err == nil && s.passesOn(record.Partition, record.Offset, record.Key, record.Value) {
			err = writer.WriteMessages(ctx, kafka.Message{Key: record.Key, Value: record.Value[1:]})
		}
		if err != nil {
			fmt.Println(s.id, "error", err)
		}
	}
}

func main() {
	libraries := map[string]func(service) error{"franz-go": withFranz, "sarama": withSarama, "kafka-go": withKafkaGo}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		s := service{id: words[0], bootstrap: strings.Split(words[2], ","), group: words[3], clientID: words[4], from: words[5], to: words[6]}
		go func() { fmt.Println(s.id, "error", libraries[words[1]](s)) }()
	}
}
