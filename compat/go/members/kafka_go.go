package main

import (
	"time"

	"github.com/segmentio/kafka-go"
)

func readWithKafkaGo(m member) error {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers:                []string{m.bootstrap},
		GroupID:                m.name,
		Topic:                  m.name,
		WatchPartitionChanges:  m.mode == "watches",
		PartitionWatchInterval: watchInterval,
	})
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
		m.report(err)
	}
}

func fetchWithKafkaGo(m member) error {
	conn, err := kafka.DialLeader(ctx, "tcp", m.bootstrap, m.name, 0)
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
