package main

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

func registerSarama() {
	for codec, name := range codecNames {
		register("sarama: produce and consume, "+name, func(ctx context.Context) {
			saramaRoundTrip(ctx, name, sarama.CompressionCodec(codec))
		})
	}
	register("sarama: an idempotent producer continues after a restart, once and in order", saramaIdempotence)
	for _, strategy := range []func() sarama.BalanceStrategy{
		sarama.NewBalanceStrategyRange, sarama.NewBalanceStrategyCooperativeSticky,
	} {
		register("sarama: groups, two members, then one, with "+strategy().Name(), func(ctx context.Context) {
			saramaGroup(ctx, strategy)
		})
	}
	register("sarama: admin, topics, configurations and groups", saramaAdmin)
	register("sarama: transactions, commit and abort, with read_committed and read_uncommitted", saramaIsolation)
	register("sarama: transactions, copy a topic, with the offsets in the transaction", saramaCopy)
	register("sarama: transactions, a second producer with the same id fences the first", saramaFencing)
	register("sarama: transactions, an open transaction is aborted after its timeout", saramaTimeout)
	register("sarama: transactions, an open transaction continues after a restart", saramaRestart)
}

func saramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.MaxWaitTime = 50 * time.Millisecond
	config.Consumer.Group.Heartbeat.Interval = 100 * time.Millisecond
	config.Producer.Return.Successes = true
	return config
}

func saramaAdminClient() sarama.ClusterAdmin {
	return get(sarama.NewClusterAdmin([]string{bootstrap}, saramaConfig()))
}

func saramaTopic(prefix string, partitions int32) string {
	admin := saramaAdminClient()
	defer admin.Close()
	topic := unique(prefix)
	must(admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: partitions, ReplicationFactor: 1}, false))
	return topic
}

// saramaProducer returns an idempotent producer that outlasts a restart of the broker. It is transactional if it has
// an id.
func saramaProducer(id string, timeout time.Duration) sarama.SyncProducer {
	config := saramaConfig()
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Retry.Max = 300
	config.Metadata.Retry.Max = 120
	config.Producer.Transaction.ID = id
	config.Producer.Transaction.Timeout = timeout
	config.Net.MaxOpenRequests = 1
	return get(sarama.NewSyncProducer([]string{bootstrap}, config))
}

func saramaSend(producer sarama.SyncProducer, topic string, values ...string) {
	batch := make([]*sarama.ProducerMessage, len(values))
	for i, value := range values {
		batch[i] = &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)}
	}
	must(producer.SendMessages(batch))
}

func saramaProduce(topic string, values ...string) {
	producer := saramaProducer("", time.Minute)
	defer producer.Close()
	saramaSend(producer, topic, values...)
}

func receive[T any](ctx context.Context, channel <-chan T) T {
	select {
	case value := <-channel:
		return value
	case <-ctx.Done():
		panic("nothing received")
	}
}

// saramaRead returns the messages of a topic with one partition. It writes a last message, which a consumer with
// ReadCommitted receives when no transaction is open.
func saramaRead(ctx context.Context, topic string, level sarama.IsolationLevel) []*sarama.ConsumerMessage {
	last := unique(endOfTopic)
	saramaProduce(topic, last)
	config := saramaConfig()
	config.Consumer.IsolationLevel = level
	consumer := get(sarama.NewConsumer([]string{bootstrap}, config))
	defer consumer.Close()
	partition := get(consumer.ConsumePartition(topic, 0, sarama.OffsetOldest))
	defer partition.Close()
	var found []*sarama.ConsumerMessage
	for {
		each := receive(ctx, partition.Messages())
		if string(each.Value) == last {
			return found
		}
		if !strings.HasPrefix(string(each.Value), endOfTopic) {
			found = append(found, each)
		}
	}
}

func saramaValues(ctx context.Context, topic string, level sarama.IsolationLevel) []string {
	var values []string
	for _, each := range saramaRead(ctx, topic, level) {
		values = append(values, string(each.Value))
	}
	return values
}

// encoder keeps nil, which sarama writes as a null key or value.
func encoder(bytes []byte) sarama.Encoder {
	if bytes == nil {
		return nil
	}
	return sarama.ByteEncoder(bytes)
}

func saramaRoundTrip(ctx context.Context, name string, codec sarama.CompressionCodec) {
	topic := saramaTopic("codec", 1)
	config := saramaConfig()
	config.Producer.Compression = codec
	producer := get(sarama.NewSyncProducer([]string{bootstrap}, config))
	defer producer.Close()
	for _, each := range messages {
		sent := &sarama.ProducerMessage{
			Topic: topic, Key: encoder(each.key), Value: encoder(each.value), Timestamp: timestamp,
		}
		for _, header := range each.headers {
			sent.Headers = append(sent.Headers, sarama.RecordHeader{Key: []byte(header.Key), Value: header.Value})
		}
		_, _, err := producer.SendMessage(sent)
		must(err)
	}
	var found []message
	for i, received := range saramaRead(ctx, topic, sarama.ReadUncommitted) {
		equal("offset", received.Offset, int64(i))
		equal("timestamp", received.Timestamp.UnixMilli(), timestamp.UnixMilli())
		each := message{key: received.Key, value: received.Value}
		for _, found := range received.Headers {
			each.headers = append(each.headers, header{string(found.Key), found.Value})
		}
		found = append(found, each)
	}
	equal("messages", found, messages)
	equalCodec(topic, name)
}

func saramaIdempotence(ctx context.Context) {
	topic := saramaTopic("idempotent", 1)
	values := numbered("v", 900)
	producer := saramaProducer("", time.Minute)
	defer producer.Close()
	saramaSend(producer, topic, values[:300]...)
	sent := make(chan error, 1)
	go func() {
		for _, value := range values[300:] {
			_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
			if err != nil {
				sent <- err
				return
			}
		}
		sent <- nil
	}()
	restartBroker("SIGKILL")
	must(receive(ctx, sent))
	equal("values", saramaValues(ctx, topic, sarama.ReadCommitted), values)
}

// saramaMember is a consumer group handler that passes each message on, and then marks it as consumed.
type saramaMember struct {
	group    sarama.ConsumerGroup
	owned    atomic.Int32
	messages chan string
	stop     context.CancelFunc
	stopped  chan error
}

func newSaramaMember(ctx context.Context, topic, group string, strategy func() sarama.BalanceStrategy) *saramaMember {
	config := saramaConfig()
	config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{strategy()}
	member := &saramaMember{messages: make(chan string), stopped: make(chan error, 1)}
	member.group = get(sarama.NewConsumerGroup([]string{bootstrap}, group, config))
	ctx, member.stop = context.WithCancel(ctx)
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			err = member.group.Consume(ctx, []string{topic}, member)
		}
		member.stopped <- err
	}()
	return member
}

func (member *saramaMember) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (member *saramaMember) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (member *saramaMember) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	member.owned.Add(1)
	defer member.owned.Add(-1)
	for each := range claim.Messages() {
		select {
		case member.messages <- string(each.Value):
			session.MarkMessage(each, "")
		case <-session.Context().Done():
			return nil
		}
	}
	return nil
}

func (member *saramaMember) owns(count int32) func() bool {
	return func() bool { return member.owned.Load() == count }
}

func (member *saramaMember) receive(ctx context.Context, count int) []string {
	var values []string
	for range count {
		values = append(values, receive(ctx, member.messages))
	}
	return sorted(values)
}

func (member *saramaMember) close(ctx context.Context) {
	member.stop()
	must(receive(ctx, member.stopped))
	must(member.group.Close())
}

// saramaGroup lets two members share a topic. Then one leaves, and a later member continues at the committed offsets.
func saramaGroup(ctx context.Context, strategy func() sarama.BalanceStrategy) {
	topic, group := saramaTopic("shared", 4), unique("group")
	first := newSaramaMember(ctx, topic, group, strategy)
	second := newSaramaMember(ctx, topic, group, strategy)
	eventually(ctx, "two partitions for the first member", first.owns(2))
	eventually(ctx, "two partitions for the second member", second.owns(2))
	second.close(ctx)
	eventually(ctx, "all partitions for the first member", first.owns(4))
	saramaProduce(topic, numbered("a", 5)...)
	equal("values", first.receive(ctx, 5), numbered("a", 5))
	first.close(ctx)
	saramaProduce(topic, numbered("b", 5)...)
	late := newSaramaMember(ctx, topic, group, strategy)
	equal("values after the committed offsets", late.receive(ctx, 5), numbered("b", 5))
	late.close(ctx)
}

func saramaAdmin(ctx context.Context) {
	admin := saramaAdminClient()
	defer admin.Close()
	topic, group, retention := saramaTopic("admin", 1), unique("group"), "86400000"
	err := admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false)
	equal("error for a topic that exists", errors.Is(err, sarama.ErrTopicAlreadyExists), true)
	must(admin.IncrementalAlterConfig(sarama.TopicResource, topic, map[string]sarama.IncrementalAlterConfigsEntry{
		"retention.ms": {Operation: sarama.IncrementalAlterConfigsOperationSet, Value: &retention},
	}, false))
	config := get(admin.DescribeConfig(sarama.ConfigResource{
		Type: sarama.TopicResource, Name: topic, ConfigNames: []string{"retention.ms"},
	}))
	equal("retention.ms", config[0].Value, retention)

	saramaProduce(topic, numbered("v", 5)...)
	offsets := map[string]map[int32]sarama.OffsetAndMetadata{topic: {0: {Offset: 4, LeaderEpoch: -1}}}
	get(admin.AlterConsumerGroupOffsets(group, offsets, nil))
	committed := get(admin.ListConsumerGroupOffsets(group, map[string][]int32{topic: {0}}))
	equal("committed offset", committed.GetBlock(topic, 0).Offset, int64(4))
	_, listed := get(admin.ListConsumerGroups())[group]
	equal("group is listed", listed, true)
	must(admin.DeleteConsumerGroup(group))
	must(admin.DeleteRecords(topic, map[int32]int64{0: 3}))
	equal("values", saramaValues(ctx, topic, sarama.ReadCommitted), []string{"v3", "v4"})
	must(admin.CreatePartitions(topic, 3, nil, false))
	eventually(ctx, "three partitions", func() bool {
		return len(get(admin.DescribeTopics([]string{topic}))[0].Partitions) == 3
	})
	must(admin.DeleteTopic(topic))
}

// saramaTransaction produces the values in a transaction, and leaves it open.
func saramaTransaction(producer sarama.SyncProducer, topic string, values ...string) {
	must(producer.BeginTxn())
	saramaSend(producer, topic, values...)
}

func saramaIsolation(ctx context.Context) {
	topic := saramaTopic("isolation", 1)
	admin := saramaAdminClient()
	defer admin.Close()
	producer := saramaProducer(unique("id"), time.Minute)
	defer producer.Close()
	saramaTransaction(producer, topic, "committed")
	open := saramaValues(ctx, topic, sarama.ReadUncommitted)
	equal("values of the open transaction", open, []string{"committed"})
	stable := get(admin.ListOffsets(map[string]map[int32]int64{topic: {0: sarama.OffsetNewest}},
		&sarama.ListOffsetsOptions{IsolationLevel: sarama.ReadCommitted}))
	equal("end for ReadCommitted", stable[topic][0].Offset, int64(0))
	must(producer.CommitTxn())
	saramaTransaction(producer, topic, "aborted")
	must(producer.AbortTxn())
	saramaTransaction(producer, topic, "last")
	must(producer.CommitTxn())
	equal("committed values", saramaValues(ctx, topic, sarama.ReadCommitted), []string{"committed", "last"})
	all := saramaValues(ctx, topic, sarama.ReadUncommitted)
	equal("all values", all, []string{"committed", "aborted", "last"})
}

// saramaCopier is a consumer group handler that copies each message in a transaction of its own. It aborts the third
// transaction, and ends the session, so that the next one reads that message again.
type saramaCopier struct {
	producer      sarama.SyncProducer
	group, target string
	transactions  int
}

func (copier *saramaCopier) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (copier *saramaCopier) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (copier *saramaCopier) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	metadata := sarama.NewConsumerGroupMetadataFromSession(session, copier.group, nil)
	for each := range claim.Messages() {
		saramaTransaction(copier.producer, copier.target, string(each.Value))
		must(copier.producer.AddMessageToTxnWithGroupMetadata(each, metadata, nil))
		copier.transactions++
		if copier.transactions == 3 {
			return copier.producer.AbortTxn()
		}
		must(copier.producer.CommitTxn())
		if each.Offset == 9 {
			return nil
		}
	}
	return nil
}

func saramaCopy(ctx context.Context) {
	source, target, name := saramaTopic("from", 1), saramaTopic("to", 1), unique("copy")
	saramaProduce(source, numbered("v", 10)...)
	config := saramaConfig()
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.AutoCommit.Enable = false
	group := get(sarama.NewConsumerGroup([]string{bootstrap}, name, config))
	defer group.Close()
	copier := &saramaCopier{producer: saramaProducer(unique("id"), time.Minute), group: name, target: target}
	defer copier.producer.Close()
	for copier.transactions < 11 {
		must(group.Consume(ctx, []string{source}, copier))
	}
	equal("copied values", saramaValues(ctx, target, sarama.ReadCommitted), numbered("v", 10))
}

func saramaFencing(ctx context.Context) {
	topic, id := saramaTopic("fencing", 1), unique("id")
	first := saramaProducer(id, time.Minute)
	saramaTransaction(first, topic, "of the first")
	second := saramaProducer(id, time.Minute)
	defer second.Close()
	equal("commit of the first", first.CommitTxn(), error(sarama.ErrProducerFenced))
	saramaTransaction(second, topic, "of the second")
	must(second.CommitTxn())
	equal("committed values", saramaValues(ctx, topic, sarama.ReadCommitted), []string{"of the second"})
}

func saramaTimeout(ctx context.Context) {
	topic, id := saramaTopic("timeout", 1), unique("id")
	late := saramaProducer(id, 2*time.Second)
	saramaTransaction(late, topic, "late")
	// Waits until the broker has aborted the transaction.
	equal("committed values", len(saramaValues(ctx, topic, sarama.ReadCommitted)), 0)
	equal("late commit", late.CommitTxn(), error(sarama.ErrProducerFenced))
	next := saramaProducer(id, time.Minute)
	defer next.Close()
	saramaTransaction(next, topic, "again")
	must(next.CommitTxn())
	equal("committed values", saramaValues(ctx, topic, sarama.ReadCommitted), []string{"again"})
}

func saramaRestart(ctx context.Context) {
	topic := saramaTopic("restart", 1)
	producer := saramaProducer(unique("id"), time.Minute)
	defer producer.Close()
	saramaTransaction(producer, topic, "before")
	restartBroker("SIGKILL")
	saramaSend(producer, topic, "after")
	must(producer.CommitTxn())
	equal("committed values", saramaValues(ctx, topic, sarama.ReadCommitted), []string{"before", "after"})
}
