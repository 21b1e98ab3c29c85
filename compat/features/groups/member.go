// A consumer group member that uses franz-go. members.js describes its input and output.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func reporter(event string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		for _, partition := range topics["events"] {
			fmt.Println(event, partition, time.Now().UnixMilli())
		}
	}
}

func main() {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...),
		kgo.ConsumerGroup("readers"),
		kgo.ConsumeTopics("events"),
		kgo.ServerSideBalancer(),
		kgo.MetadataMinAge(200*time.Millisecond),
		kgo.OnPartitionsAssigned(reporter("got")),
		kgo.OnPartitionsRevoked(reporter("gave")),
		kgo.OnPartitionsLost(reporter("gave")),
	)
	if err != nil {
		panic(err)
	}
	defer client.Close()
	running, stop := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	for running.Err() == nil {
		client.PollFetches(running).EachRecord(func(record *kgo.Record) { fmt.Println("read", string(record.Value)) })
	}
}
