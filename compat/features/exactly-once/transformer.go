// The transformer for franz-go, see clients.js.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	command, bootstrap := os.Args[1], os.Args[2]
	if command == "read" {
		read(bootstrap)
	} else {
		transform(bootstrap)
	}
}

func consumer(bootstrap, group, topic string) []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(strings.Split(bootstrap, ",")...),
		kgo.ConsumerGroup(group),
		kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100 * time.Millisecond),
		kgo.SessionTimeout(time.Second),
		kgo.HeartbeatInterval(200 * time.Millisecond),
		kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)),
	}
}

func transform(bootstrap string) {
	ctx := context.Background()
	session, err := kgo.NewGroupTransactSession(append(consumer(bootstrap, "transformers", "input"),
		kgo.TransactionalID("transformer"),
		kgo.TransactionTimeout(3*time.Second),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0),
	)...)
	exitOn(err)
	for {
		fetches := session.PollFetches(ctx)
		fetches.EachError(func(topic string, partition int32, err error) {
			fmt.Fprintf(os.Stderr, "fetch of %s-%d: %v\n", topic, partition, err)
		})
		if fetches.NumRecords() == 0 {
			continue
		}
		exitOn(session.Begin())
		fetches.EachRecord(func(record *kgo.Record) {
			session.Produce(ctx, &kgo.Record{
				Topic:     "output",
				Partition: record.Partition,
				Key:       []byte(strconv.FormatInt(record.Offset, 10)),
				Value:     []byte(strings.ToUpper(string(record.Value))),
			}, nil)
		})
		// Aborts if a record was not written or the group has rebalanced, and then continues at the committed offsets.
		committed, err := session.End(ctx, kgo.TryCommit)
		exitOn(err)
		if committed {
			fmt.Println("committed", fetches.NumRecords())
		}
	}
}

func read(bootstrap string) {
	client, err := kgo.NewClient(consumer(bootstrap, "readers", "output")...)
	exitOn(err)
	for {
		client.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) {
			fmt.Printf("%d\t%s\t%s\n", record.Partition, record.Key, record.Value)
		})
	}
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
