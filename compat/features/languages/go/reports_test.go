package shop

// Most of these tests fail on purpose. ../reports.js reads their logs.

import (
	"shop/third_party/odradektest"
	"testing"
)

func TestReportAfterStart(t *testing.T) {
	take(t, odradektest.Start(t), "write:a lamp")
	t.Fail()
}

func TestReportOfAnUnusedBroker(t *testing.T) {
	odradektest.Start(t, odradektest.Topic("orders", 1))
	t.Fail()
}

func TestReportAfterUse(t *testing.T) {
	broker := odradektest.Start(t, odradektest.Topic("invoices", 1))
	t.Run("fails", func(t *testing.T) {
		broker.Use(t)
		take(t, broker, "write:a lamp")
		broker.Produce(t, "invoices", odradektest.Record{})
		t.Fail()
	})
	t.Run("passes", func(t *testing.T) {
		broker.Use(t)
		take(t, broker, "count:0")
	})
}
