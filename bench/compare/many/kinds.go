package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var kinds = map[string]func(){
	"producers":    func() { producers(100, 1) },
	"partitions":   func() { producers(2, *partitions) },
	"consumers":    consumers,
	"commits":      commits,
	"transactions": transactions,
	"queue":        queue,
	"visits":       visits,
	"quiet":        quiet,
	"monitors":     monitors,
}

var value = make([]byte, 200)

// write sends count records to the partitions in turn, and waits for them.
func write(client *kgo.Client, first, count int) int {
	records := make([]*kgo.Record, count)
	for at := range records {
		records[at] = &kgo.Record{Value: value, Partition: int32((first + at) % *partitions)}
	}
	must(client.ProduceSync(ctx, records...).FirstErr())
	return count
}

// poll waits up to a second for at most limit records, or with 0 for any number.
func poll(client *kgo.Client, limit int) int {
	limited, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	fetches := client.PollRecords(limited, limit)
	if err := fetches.Err(); !errors.Is(err, context.DeadlineExceeded) {
		must(err)
	}
	return fetches.NumRecords()
}

func nameOf(index int) string { return fmt.Sprintf("%s-%d", *name, index) }

func producers(count, recordsAtOnce int) {
	for index := range count {
		client := connect()
		repeat(client, func(int) int { return write(client, index, recordsAtOnce) })
	}
}

func consumers() {
	for range 50 {
		client := connect(kgo.ConsumeTopics(*topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
		repeat(client, func(int) int { return poll(client, 0) })
	}
	writer, ticks := connect(), time.Tick(time.Second/40)
	repeat(writer, func(turn int) int {
		<-ticks
		write(writer, turn, 1)
		return 0
	})
}

// member joins a group of its own. The function that it returns waits for the assignment.
func member(index int, options ...kgo.Opt) (*kgo.Client, func()) {
	assigned := make(chan struct{})
	announce := sync.OnceFunc(func() { close(assigned) })
	onAssigned := kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { announce() })
	client := connect(append(options, kgo.ConsumerGroup(nameOf(index)), kgo.ConsumeTopics(*topic), onAssigned)...)
	return client, func() { <-assigned }
}

func commits() {
	check := func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, err error) {
		must(err)
		must(kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode))
	}
	for index := range 30 {
		client, awaitAssignment := member(index, kgo.DisableAutoCommit())
		repeat(client, func(int) int {
			awaitAssignment()
			client.CommitOffsetsSync(ctx, map[string]map[int32]kgo.EpochOffset{*topic: {0: {Epoch: -1}}}, check)
			return 1
		})
	}
}

func transactions() {
	for index := range 16 {
		// After a Produce has got CONCURRENT_TRANSACTIONS, franz-go waits for new metadata, by default for 5 s.
		client := connect(kgo.TransactionalID(nameOf(index)), kgo.MetadataMinAge(100*time.Millisecond))
		repeat(client, func(int) int {
			must(client.BeginTransaction())
			write(client, index, 3)
			must(client.EndTransaction(ctx, kgo.TryCommit))
			return 1
		})
	}
}

func queue() {
	const members = 16
	var backlog, begun atomic.Int64
	for range members {
		client := connect(kgo.ShareGroup(*name), kgo.ConsumeTopics(*topic), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict())
		repeat(client, func(turn int) int {
			count := poll(client, 1)
			for turn == 0 && count == 0 {
				count = poll(client, 1)
			}
			if turn == 0 {
				begun.Add(1)
			}
			backlog.Add(int64(-count))
			return count
		})
	}
	writer := connect()
	repeat(writer, func(int) int {
		// The group begins each partition at its end, with the first fetch from it. Earlier records never arrive.
		if begun.Load() < members {
			backlog.Store(0)
			time.Sleep(50 * time.Millisecond)
		}
		if backlog.Load() < 1000 {
			backlog.Add(int64(write(writer, 0, 60)))
		} else {
			time.Sleep(10 * time.Millisecond)
		}
		return 0
	})
}

func visits() {
	for range 8 {
		repeat(nil, func(turn int) int {
			client := connect()
			defer client.Close()
			return write(client, turn, 1)
		})
	}
}

// quiet counts the seconds that each group has waited.
func quiet() {
	for index := range 200 {
		client, awaitAssignment := member(index, kgo.FetchMaxWait(500*time.Millisecond))
		repeat(client, func(int) int {
			awaitAssignment()
			poll(client, 0)
			return 1
		})
	}
}

func monitors() {
	asked := kmsg.ListOffsetsRequestTopic{Topic: *topic}
	for index := range *partitions {
		partition := kmsg.NewListOffsetsRequestTopicPartition()
		partition.Partition, partition.Timestamp = int32(index), -1
		asked.Partitions = append(asked.Partitions, partition)
	}
	for range 2 {
		client := connect()
		repeat(client, func(int) int {
			request := kmsg.NewPtrListOffsetsRequest()
			request.Topics = append(request.Topics, asked)
			response, err := request.RequestWith(ctx, client)
			must(err)
			for _, partition := range response.Topics[0].Partitions {
				must(kerr.ErrorForCode(partition.ErrorCode))
			}
			return 1
		})
	}
}
