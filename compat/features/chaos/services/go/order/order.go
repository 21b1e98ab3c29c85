// Package order has what the billing services on Sarama and kafka-go share.
package order

import (
	"encoding/json"
	"log"
	"time"
)

const (
	paymentTime = 50 * time.Millisecond
	retryTime   = 200 * time.Millisecond
)

// Settle charges an order, and calls write with the topic of its outcome until that succeeds.
func Settle(value []byte, write func(topic string) error) {
	var order struct{ ID, Cents int }
	topic := "invoices"
	if err := json.Unmarshal(value, &order); err != nil || order.Cents <= 0 {
		topic = "orders.DLT"
	}
	log.Println("received order", order.ID)
	time.Sleep(paymentTime)
	Retry(func() error { return write(topic) })
	log.Println("settled order", order.ID)
}

// Retry calls action until it succeeds.
func Retry(action func() error) {
	for err := action(); err != nil; err = action() {
		log.Println("trying again after", err)
		time.Sleep(retryTime)
	}
}
