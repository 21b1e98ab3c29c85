package main

import (
	"errors"
	"net"
	"time"

	"github.com/segmentio/kafka-go"
)

// The default dialers give up after 3 to 10 s, which a busy machine can exceed.
var patientDialer = &kafka.Dialer{Timeout: onceWait, DualStack: true}

func readWithKafkaGo(m member) error {
	config := kafka.ReaderConfig{
		Brokers:                []string{m.bootstrap},
		Dialer:                 patientDialer,
		GroupID:                m.name,
		Topic:                  m.name,
		WatchPartitionChanges:  m.mode == "watches",
		PartitionWatchInterval: watchInterval,
	}
	if m.protocol == "other" {
		config.CommitInterval = 5 * time.Second
	}
	reader := kafka.NewReader(config)
	next := reader.FetchMessage
	if m.commitsItself() {
		next = reader.ReadMessage
	}
	for {
		message, err := next(ctx)
		if err == nil {
			m.handle(message.Value)
		}
		if err == nil && m.mode == "commits" {
			err = reader.CommitMessages(ctx, message)
		}
		// The Reader passes this on if two members happen to join at the same moment.
		if !errors.Is(err, kafka.RebalanceInProgress) {
			m.report(err)
		}
	}
}

func fetchWithClient(m member) error {
	client := kafka.Client{Addr: kafka.TCP(m.bootstrap), Transport: &kafka.Transport{Dial: new(net.Dialer).DialContext, DialTimeout: onceWait}}
	m.say("waits", "")
	response, err := client.Fetch(ctx, &kafka.FetchRequest{Topic: m.name, MinBytes: 1, MaxBytes: 1e6, MaxWait: onceWait})
	if err != nil {
		return err
	}
	record, err := response.Records.ReadRecord()
	if err != nil {
		return err
	}
	value, err := kafka.ReadAll(record.Value)
	m.handle(value)
	return err
}

func fetchWithKafkaGo(m member) error {
	if m.protocol == "other" {
		return fetchWithClient(m)
	}
	conn, err := patientDialer.DialLeader(ctx, "tcp", m.bootstrap, m.name, 0)
	if err != nil {
		return err
	}
	conn.SetReadDeadline(time.Now().Add(onceWait))
	m.say("waits", "")
	message, err := conn.ReadMessage(1e6)
	if err == nil {
		m.handle(message.Value)
	}
	return err
}
