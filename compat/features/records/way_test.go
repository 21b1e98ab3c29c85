// The way of the package for Go, and the keys of Sarama. See other-ways.js.
package records

import (
	"encoding/hex"
	"encoding/json"
	"os"
	"shop/third_party/odradektest"
	"strings"
	"testing"

	"github.com/IBM/sarama"
)

type row struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

func must[Result any](result Result, err error) Result {
	if err != nil {
		panic(err)
	}
	return result
}

func TestTable(t *testing.T) {
	var job struct {
		Formats json.RawMessage
		Headers []struct{ Key, Hex string }
		Writes  []struct {
			Topic string
			Rows  []row
		}
		Copies []struct{ From, To string }
		Reads  []string
	}
	must(0, json.Unmarshal(must(os.ReadFile("job.json")), &job))
	broker := odradektest.Start(t, odradektest.Flags("--data-dir=data"), odradektest.SchemaRegistry(), odradektest.Formats(string(job.Formats)))
	var headers []odradektest.Header
	for _, header := range job.Headers {
		headers = append(headers, odradektest.Header{Key: header.Key, Value: must(hex.DecodeString(header.Hex))})
	}
	produce := func(topic string, key, value json.RawMessage) {
		broker.Produce(t, topic, odradektest.Record{KeyJSON: key, ValueJSON: value, Headers: headers})
	}
	for _, write := range job.Writes {
		for _, one := range write.Rows {
			produce(write.Topic, json.RawMessage(one.Key), json.RawMessage(one.Value))
		}
	}
	for _, one := range job.Copies {
		for _, message := range broker.WaitForDecodedMessages(t, one.From, 0) {
			produce(one.To, message.Key, message.Value)
		}
	}
	read := map[string][]row{}
	for _, topic := range job.Reads {
		for _, message := range broker.WaitForDecodedMessages(t, topic, 0) {
			read[topic] = append(read[topic], row{string(message.Key), string(message.Value)})
		}
	}
	must(0, os.WriteFile("read.json", must(json.Marshal(read)), 0o644))
}

func TestKeys(t *testing.T) {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	producer := must(sarama.NewSyncProducer([]string{os.Getenv("KAFKA_BOOTSTRAP_SERVERS")}, config))
	defer producer.Close()
	var messages []*sarama.ProducerMessage
	for _, key := range strings.Split(string(must(os.ReadFile("keys.txt"))), "\n") {
		messages = append(messages, &sarama.ProducerMessage{Topic: os.Getenv("TOPIC"), Key: sarama.StringEncoder(key)})
	}
	must(0, producer.SendMessages(messages))
}
