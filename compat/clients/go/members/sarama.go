package main

import "github.com/IBM/sarama"

func (member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (member) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (m member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		m.handle(message.Value)
		session.MarkMessage(message, "")
		if m.mode == "commits" {
			session.Commit()
		}
	}
	return nil
}

func readWithSarama(m member) error {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = m.commitsItself()
	config.Consumer.Return.Errors = true
	if m.mode == "watches" {
		config.Metadata.RefreshFrequency = watchInterval
	}
	group, err := sarama.NewConsumerGroup([]string{m.bootstrap}, m.name, config)
	if err != nil {
		return err
	}
	go func() {
		for err := range group.Errors() {
			m.report(err)
		}
	}()
	for err == nil {
		err = group.Consume(ctx, []string{m.name}, m)
	}
	return err
}

func fetchWithSarama(m member) error {
	broker := sarama.NewBroker(m.bootstrap)
	config := sarama.NewConfig()
	config.Net.ReadTimeout += onceWait
	if err := broker.Open(config); err != nil {
		return err
	}
	request := &sarama.FetchRequest{Version: 11, SessionEpoch: -1, MinBytes: 1, MaxBytes: 1 << 20, MaxWaitTime: int32(onceWait.Milliseconds())}
	request.AddBlock(m.name, 0, 0, 1<<20, -1)
	m.say("waits", "")
	response, err := broker.Fetch(request)
	if err != nil {
		return err
	}
	for _, records := range response.GetBlock(m.name, 0).RecordsSet {
		m.handle(records.RecordBatch.Records[0].Value)
	}
	return nil
}
