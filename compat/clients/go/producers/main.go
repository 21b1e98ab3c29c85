// An idempotent producer on a client for Go; see compat/features/producers/programs.js.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A sender returns at once, and puts the outcome into the channel later.
type sender func(topic string, value []byte, outcome chan error)

func openFranz(brokers []string) sender {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(100*time.Millisecond))
	if err != nil {
		panic(err)
	}
	return func(topic string, value []byte, outcome chan error) {
		client.Produce(context.Background(), &kgo.Record{Topic: topic, Value: value}, func(_ *kgo.Record, err error) { outcome <- err })
	}
}

func openSarama(brokers []string) sender {
	config := sarama.NewConfig()
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Flush.MaxMessages = 1
	config.Producer.Retry.Max = 100
	config.Net.MaxOpenRequests = 1
	config.Metadata.RefreshFrequency = 100 * time.Millisecond
	producer, err := sarama.NewAsyncProducer(brokers, config)
	if err != nil {
		panic(err)
	}
	go func() {
		for {
			select {
			case message := <-producer.Successes():
				message.Metadata.(chan error) <- nil
			case failure := <-producer.Errors():
				failure.Msg.Metadata.(chan error) <- failure.Err
			}
		}
	}()
	return func(topic string, value []byte, outcome chan error) {
		producer.Input() <- &sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(value), Metadata: outcome}
	}
}

func main() {
	open := map[string]func([]string) sender{"franz-go": openFranz, "sarama": openSarama}[os.Args[1]]
	send := open(strings.Split(os.Args[2], ","))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		outcomes := map[string]chan error{}
		for _, value := range words[2:] {
			if value == "then" {
				lines.Scan()
				continue
			}
			outcomes[value] = make(chan error, 1)
			send(words[1], []byte(value), outcomes[value])
		}
		for value, outcome := range outcomes {
			if err := <-outcome; err != nil {
				fmt.Println(value, "failed:", err)
			} else {
				fmt.Println(value, "acknowledged")
			}
		}
	}
}
