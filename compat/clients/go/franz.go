package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func registerFranz() {
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	for _, name := range codecNames {
		register("franz-go: produce and consume, "+name, func(ctx context.Context) {
			franzRoundTrip(ctx, name, codecs[name])
		})
	}
	register("franz-go: an idempotent producer continues after a restart, once and in order", franzIdempotence)
	for _, balancer := range []kgo.GroupBalancer{kgo.RangeBalancer(), kgo.CooperativeStickyBalancer()} {
		register("franz-go: groups, two members, then one, with "+balancer.ProtocolName(), func(ctx context.Context) {
			franzGroup(ctx, balancer)
		})
	}
	register("franz-go: admin, topics, configurations and groups", franzAdmin)
	register("franz-go: transactions, commit and abort, with read_committed and read_uncommitted", franzIsolation)
	register("franz-go: transactions, two GroupTransactSessions copy a topic while the group rebalances", franzCopy)
	register("franz-go: transactions, a second producer with the same id fences the first", franzFencing)
	register("franz-go: transactions, an open transaction is aborted after its timeout", franzTimeout)
	register("franz-go: transactions, an open transaction continues after a restart", franzRestart)
}

func franzClient(options ...kgo.Opt) *kgo.Client {
	return get(kgo.NewClient(append(options, kgo.SeedBrokers(bootstrap), kgo.FetchMaxWait(50*time.Millisecond))...))
}

func franzTopic(ctx context.Context, prefix string, partitions int32) string {
	admin := kadm.NewClient(franzClient())
	defer admin.Close()
	return get(admin.CreateTopic(ctx, partitions, 1, nil, unique(prefix))).Topic
}

func franzRecords(topic string, values []string) []*kgo.Record {
	records := make([]*kgo.Record, len(values))
	for i, value := range values {
		records[i] = &kgo.Record{Topic: topic, Value: []byte(value)}
	}
	return records
}

func franzProduce(ctx context.Context, topic string, values ...string) {
	client := franzClient(kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	defer client.Close()
	must(client.ProduceSync(ctx, franzRecords(topic, values)...).FirstErr())
}

func franzPoll(ctx context.Context, client *kgo.Client, count int) []*kgo.Record {
	var records []*kgo.Record
	for len(records) < count {
		fetches := client.PollRecords(ctx, count-len(records))
		must(fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

// franzRead returns the records of a topic with one partition. It writes a last record, which a consumer with
// read_committed receives when no transaction is open.
func franzRead(ctx context.Context, topic string, level kgo.IsolationLevel) []*kgo.Record {
	last := unique(endOfTopic)
	franzProduce(ctx, topic, last)
	client := franzClient(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(level))
	defer client.Close()
	var records []*kgo.Record
	for {
		record := franzPoll(ctx, client, 1)[0]
		if string(record.Value) == last {
			return records
		}
		if !strings.HasPrefix(string(record.Value), endOfTopic) {
			records = append(records, record)
		}
	}
}

func franzValues(records []*kgo.Record) []string {
	var values []string
	for _, record := range records {
		values = append(values, string(record.Value))
	}
	return values
}

func franzCommitted(ctx context.Context, topic string) []string {
	return franzValues(franzRead(ctx, topic, kgo.ReadCommitted()))
}

func franzRoundTrip(ctx context.Context, name string, codec kgo.CompressionCodec) {
	topic := franzTopic(ctx, "codec", 1)
	client := franzClient(kgo.ProducerBatchCompression(codec))
	defer client.Close()
	for _, each := range messages {
		record := &kgo.Record{Topic: topic, Key: each.key, Value: each.value, Timestamp: timestamp}
		for _, header := range each.headers {
			record.Headers = append(record.Headers, kgo.RecordHeader(header))
		}
		must(client.ProduceSync(ctx, record).FirstErr())
	}
	var found []message
	for i, record := range franzRead(ctx, topic, kgo.ReadUncommitted()) {
		equal("offset", record.Offset, int64(i))
		equal("timestamp", record.Timestamp.UnixMilli(), timestamp.UnixMilli())
		each := message{key: record.Key, value: record.Value}
		for _, found := range record.Headers {
			each.headers = append(each.headers, header(found))
		}
		found = append(found, each)
	}
	equal("records", found, messages)
	equalCodec(topic, name)
}

func franzIdempotence(ctx context.Context) {
	topic := franzTopic(ctx, "idempotent", 1)
	values := numbered("v", 3000)
	client := franzClient(kgo.ProducerBatchMaxBytes(1000))
	defer client.Close()
	must(client.ProduceSync(ctx, franzRecords(topic, values[:1000])...).FirstErr())
	for _, record := range franzRecords(topic, values[1000:2000]) {
		client.Produce(ctx, record, nil)
	}
	restartBroker("SIGKILL")
	must(client.ProduceSync(ctx, franzRecords(topic, values[2000:])...).FirstErr())
	equal("values", franzCommitted(ctx, topic), values)
}

// franzGroup lets two members share a topic. Then one leaves, and a later member continues at the committed offsets.
func franzGroup(ctx context.Context, balancer kgo.GroupBalancer) {
	topic, group := franzTopic(ctx, "shared", 4), unique("group")
	member := func() (*kgo.Client, func(int32) func() bool) {
		var owned atomic.Int32
		add := func(sign int32) func(context.Context, *kgo.Client, map[string][]int32) {
			return func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
				owned.Add(sign * int32(len(changed[topic])))
			}
		}
		client := franzClient(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.Balancers(balancer),
			kgo.HeartbeatInterval(100*time.Millisecond), kgo.OnPartitionsAssigned(add(1)), kgo.OnPartitionsRevoked(add(-1)))
		return client, func(count int32) func() bool { return func() bool { return owned.Load() == count } }
	}
	first, firstOwns := member()
	second, secondOwns := member()
	eventually(ctx, "two partitions for the first member", firstOwns(2))
	eventually(ctx, "two partitions for the second member", secondOwns(2))
	second.Close()
	eventually(ctx, "all partitions for the first member", firstOwns(4))
	franzProduce(ctx, topic, numbered("a", 5)...)
	equal("values", sorted(franzValues(franzPoll(ctx, first, 5))), numbered("a", 5))
	must(first.CommitUncommittedOffsets(ctx))
	first.Close()
	franzProduce(ctx, topic, numbered("b", 5)...)
	late, _ := member()
	defer late.Close()
	equal("values after the committed offsets", sorted(franzValues(franzPoll(ctx, late, 5))), numbered("b", 5))
}

func franzAdmin(ctx context.Context) {
	client := franzClient()
	defer client.Close()
	admin := kadm.NewClient(client)
	topic, group := franzTopic(ctx, "admin", 1), unique("group")
	_, err := admin.CreateTopic(ctx, 1, 1, nil, topic)
	equal("error for a topic that exists", errors.Is(err, kerr.TopicAlreadyExists), true)
	retention := []kadm.AlterConfig{{Name: "retention.ms", Value: kadm.StringPtr("86400000")}}
	must(get(admin.AlterTopicConfigs(ctx, retention, topic))[0].Err)
	config := get(get(admin.DescribeTopicConfigs(ctx, topic)).On(topic, nil))
	for _, each := range config.Configs {
		if each.Key == "retention.ms" {
			equal("retention.ms", each.MaybeValue(), "86400000")
		}
	}

	franzProduce(ctx, topic, numbered("v", 5)...)
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, 4, -1)
	must(admin.CommitAllOffsets(ctx, group, offsets))
	equal("committed offset", get(admin.FetchOffsets(ctx, group)).Offsets()[topic][0].At, int64(4))
	equal("group is listed", slices.Contains(get(admin.ListGroups(ctx)).Groups(), group), true)
	must(get(admin.DeleteGroups(ctx, group)).Error())
	offsets = kadm.Offsets{}
	offsets.AddOffset(topic, 0, 3, -1)
	must(get(admin.DeleteRecords(ctx, offsets)).Error())
	equal("values", franzCommitted(ctx, topic), []string{"v3", "v4"})
	must(get(admin.UpdatePartitions(ctx, 3, topic)).Error())
	eventually(ctx, "three partitions", func() bool {
		return len(get(admin.ListTopics(ctx, topic))[topic].Partitions) == 3
	})
	must(get(admin.DeleteTopics(ctx, topic)).Error())
}

// franzTransaction produces the values in a transaction, and leaves it open.
func franzTransaction(ctx context.Context, client *kgo.Client, topic string, values ...string) {
	must(client.BeginTransaction())
	must(client.ProduceSync(ctx, franzRecords(topic, values)...).FirstErr())
}

func franzStableOffset(ctx context.Context, topic string) int64 {
	client := franzClient()
	defer client.Close()
	return get(kadm.NewClient(client).ListCommittedOffsets(ctx, topic))[topic][0].Offset
}

func franzIsolation(ctx context.Context) {
	topic := franzTopic(ctx, "isolation", 1)
	client := franzClient(kgo.TransactionalID(unique("id")))
	defer client.Close()
	franzTransaction(ctx, client, topic, "committed")
	open := franzValues(franzRead(ctx, topic, kgo.ReadUncommitted()))
	equal("values of the open transaction", open, []string{"committed"})
	equal("end for read_committed", franzStableOffset(ctx, topic), int64(0))
	must(client.EndTransaction(ctx, kgo.TryCommit))
	franzTransaction(ctx, client, topic, "aborted")
	must(client.EndTransaction(ctx, kgo.TryAbort))
	franzTransaction(ctx, client, topic, "last")
	must(client.EndTransaction(ctx, kgo.TryCommit))
	equal("committed values", franzCommitted(ctx, topic), []string{"committed", "last"})
	all := franzValues(franzRead(ctx, topic, kgo.ReadUncommitted()))
	equal("all values", all, []string{"committed", "aborted", "last"})
}

// franzCopyUntil copies what the session reads, until the context `stop` ends. It aborts the first transaction.
func franzCopyUntil(ctx, stop context.Context, session *kgo.GroupTransactSession, target string) error {
	defer session.Close()
	outcome := kgo.TryAbort
	for {
		records := session.PollRecords(stop, 10).Records()
		if stop.Err() != nil {
			return nil
		}
		if err := session.Begin(); err != nil {
			return err
		}
		for _, record := range records {
			session.Produce(ctx, &kgo.Record{Topic: target, Value: record.Value}, nil)
		}
		if _, err := session.End(ctx, outcome); err != nil {
			return err
		}
		outcome = kgo.TryCommit
	}
}

func franzCopy(ctx context.Context) {
	source, target, group := franzTopic(ctx, "from", 4), franzTopic(ctx, "to", 1), unique("copy")
	admin := kadm.NewClient(franzClient())
	defer admin.Close()
	stop, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error, 2)
	values := numbered("v", 400)
	for i := range 2 {
		session := get(kgo.NewGroupTransactSession(kgo.SeedBrokers(bootstrap), kgo.TransactionalID(unique("id")),
			kgo.ConsumerGroup(group), kgo.ConsumeTopics(source), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.HeartbeatInterval(100*time.Millisecond), kgo.FetchMaxWait(50*time.Millisecond)))
		go func() { results <- franzCopyUntil(ctx, stop, session, target) }()
		// The second session joins while the first one copies.
		half := values[i*200 : i*200+200]
		franzProduce(ctx, source, half...)
	}
	eventually(ctx, "all offsets committed", func() bool {
		committed := int64(0)
		for _, each := range get(admin.FetchOffsets(ctx, group)).Offsets()[source] {
			committed += each.At
		}
		return committed == int64(len(values))
	})
	cancel()
	must(errors.Join(<-results, <-results))
	equal("copied values", sorted(franzCommitted(ctx, target)), sorted(values))
}

func franzFencing(ctx context.Context) {
	topic, id := franzTopic(ctx, "fencing", 1), unique("id")
	first, second := franzClient(kgo.TransactionalID(id)), franzClient(kgo.TransactionalID(id))
	defer first.Close()
	defer second.Close()
	franzTransaction(ctx, first, topic, "of the first")
	franzTransaction(ctx, second, topic, "of the second")
	equal("commit of the first", first.EndTransaction(ctx, kgo.TryCommit), error(kerr.ProducerFenced))
	must(second.EndTransaction(ctx, kgo.TryCommit))
	equal("committed values", franzCommitted(ctx, topic), []string{"of the second"})
}

func franzTimeout(ctx context.Context) {
	topic, id := franzTopic(ctx, "timeout", 1), unique("id")
	late := franzClient(kgo.TransactionalID(id), kgo.TransactionTimeout(2*time.Second))
	defer late.Close()
	franzTransaction(ctx, late, topic, "late")
	// Waits until the broker has aborted the transaction.
	equal("committed values", len(franzCommitted(ctx, topic)), 0)
	equal("late commit", late.EndTransaction(ctx, kgo.TryCommit), error(kerr.ProducerFenced))
	next := franzClient(kgo.TransactionalID(id))
	defer next.Close()
	franzTransaction(ctx, next, topic, "again")
	must(next.EndTransaction(ctx, kgo.TryCommit))
	equal("committed values", franzCommitted(ctx, topic), []string{"again"})
}

func franzRestart(ctx context.Context) {
	topic := franzTopic(ctx, "restart", 1)
	client := franzClient(kgo.TransactionalID(unique("id")))
	defer client.Close()
	franzTransaction(ctx, client, topic, "before")
	restartBroker("SIGKILL")
	must(client.ProduceSync(ctx, franzRecords(topic, []string{"after"})...).FirstErr())
	must(client.EndTransaction(ctx, kgo.TryCommit))
	equal("committed values", franzCommitted(ctx, topic), []string{"before", "after"})
}
