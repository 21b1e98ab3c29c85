package main

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

func franzOptions(m member) []kgo.Opt {
	options := []kgo.Opt{kgo.SeedBrokers(m.bootstrap), kgo.ConsumeTopics(m.name)}
	if m.protocol == "share" {
		return append(options, kgo.ShareGroup(m.name))
	}
	options = append(options, kgo.ConsumerGroup(m.name), kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) {
		m.say("error", "lost its partitions")
	}))
	if m.protocol == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	if !m.commitsItself() {
		options = append(options, kgo.DisableAutoCommit())
	}
	if m.mode == "static" {
		options = append(options, kgo.InstanceID("pod-1"))
	}
	if m.mode == "watches" {
		options = append(options, kgo.MetadataMinAge(watchInterval), kgo.MetadataMaxAge(watchInterval))
	}
	if m.mode == "idle" {
		options = append(options, kgo.ConnIdleTimeout(5*time.Second), kgo.HeartbeatInterval(10*time.Second))
	}
	return options
}

func readWithFranz(m member) error {
	client, err := kgo.NewClient(franzOptions(m)...)
	for err == nil {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { m.report(err) })
		fetches.EachRecord(func(record *kgo.Record) { m.handle(record.Value) })
		if m.mode == "commits" {
			m.report(client.CommitUncommittedOffsets(ctx))
		}
	}
	return err
}

func fetchWithFranz(m member) error {
	// This release fetches by the name of a topic.
	client, err := kgo.NewClient(kgo.SeedBrokers(m.bootstrap), kgo.MaxVersions(kversion.V2_8_0()))
	if err != nil {
		return err
	}
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 1 << 20
	request := kmsg.NewPtrFetchRequest()
	request.MinBytes, request.MaxWaitMillis = 1, int32(onceWait.Milliseconds())
	request.Topics = []kmsg.FetchRequestTopic{{Topic: m.name, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	m.say("waits", "")
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	fetched.EachRecord(func(record *kgo.Record) { m.handle(record.Value) })
	return fetched.Err
}
