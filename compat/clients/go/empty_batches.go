package main

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

func registerEmptyBatches() {
	const title = ": reads a compacted log with many empty batches to its end"
	register("franz-go"+title, func(ctx context.Context) { readEmptyBatches(ctx, franzFirst) })
	register("sarama"+title, func(ctx context.Context) { readEmptyBatches(ctx, saramaFirst) })
	register("kafka-go"+title, func(ctx context.Context) { readEmptyBatches(ctx, kafkaGoFirst) })
}

// firstValues reads that many values from the start of partition 0.
type firstValues func(ctx context.Context, topic string, committed bool, count int) []string

// readEmptyBatches reads a new log of lib/empty-batches.js at both isolation levels.
func readEmptyBatches(ctx context.Context, read firstValues) {
	script := os.Getenv("EMPTY_BATCHES_SCRIPT")
	if script == "" {
		panic(skip("only the suite's own broker gets this log"))
	}
	command := exec.CommandContext(ctx, "node", script)
	command.Stderr = os.Stderr
	for line := range strings.SplitSeq(strings.TrimSpace(string(get(command.Output()))), "\n") {
		words := strings.Fields(line)
		topic, level, expected := words[0], words[1], words[2:]
		equal(level, read(ctx, topic, level == "read_committed", len(expected)), expected)
	}
}

func franzFirst(ctx context.Context, topic string, committed bool, count int) []string {
	level := kgo.ReadUncommitted()
	if committed {
		level = kgo.ReadCommitted()
	}
	client := franzClient(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(level))
	defer client.Close()
	return franzValues(franzPoll(ctx, client, count))
}

func saramaFirst(ctx context.Context, topic string, committed bool, count int) (values []string) {
	config := saramaConfig()
	if committed {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	consumer := get(sarama.NewConsumer([]string{bootstrap}, config))
	defer consumer.Close()
	partition := get(consumer.ConsumePartition(topic, 0, sarama.OffsetOldest))
	defer partition.Close()
	for range count {
		values = append(values, string(receive(ctx, partition.Messages()).Value))
	}
	return values
}

// kafkaGoFirst leaves out the markers and the aborted record, which the Reader returns on any broker (FINDINGS.md).
func kafkaGoFirst(ctx context.Context, topic string, committed bool, count int) (values []string) {
	config := kafka.ReaderConfig{Brokers: []string{bootstrap}, Topic: topic, MaxWait: 100 * time.Millisecond}
	if committed {
		config.IsolationLevel = kafka.ReadCommitted
	}
	reader := kafka.NewReader(config)
	defer reader.Close()
	for len(values) < count {
		message := get(reader.ReadMessage(ctx))
		isMarker, value := message.Key[0] == 0, string(message.Value)
		if !isMarker && !(committed && value == "aborted") {
			values = append(values, value)
		}
	}
	return values
}
