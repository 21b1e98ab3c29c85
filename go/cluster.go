package odradektest

import "testing"

// A Node is the state of a node of a cluster. The ids begin at 1.
type Node struct {
	ID int
	// BootstrapServers is host:port of this node alone.
	BootstrapServers string
	IsRunning        bool
}

// Nodes returns the nodes of a cluster.
func (b *Broker) Nodes(t testing.TB) []Node {
	t.Helper()
	return call[[]Node](t, b, "GET /nodes", nil)
}

// KillNode ends a node as kill -9 does.
func (b *Broker) KillNode(t testing.TB, id int) {
	t.Helper()
	call[any](t, b, "POST /nodes/{id}/kill", fields{"id": id})
}

// StopNode stops a node after it has handed over its leadership.
func (b *Broker) StopNode(t testing.TB, id int) {
	t.Helper()
	call[any](t, b, "POST /nodes/{id}/stop", fields{"id": id})
}

// StartNode starts a node again with its data and its port. It returns when the node serves clients, which needs a
// majority of the nodes.
func (b *Broker) StartNode(t testing.TB, id int) {
	t.Helper()
	call[any](t, b, "POST /nodes/{id}/start", fields{"id": id})
}

// IsolateNode cuts the connections between a node and the other nodes. Clients still reach the node.
func (b *Broker) IsolateNode(t testing.TB, id int) {
	t.Helper()
	call[any](t, b, "POST /nodes/{id}/isolate", fields{"id": id})
}

// HealNode ends the isolation of a node.
func (b *Broker) HealNode(t testing.TB, id int) {
	t.Helper()
	call[any](t, b, "POST /nodes/{id}/heal", fields{"id": id})
}

// MoveLeader makes the replica on a node the leader of a partition.
func (b *Broker) MoveLeader(t testing.TB, topic string, partition, nodeID int) {
	t.Helper()
	call[any](t, b, "POST /topics/{topic}/leader", fields{"topic": topic, "partition": partition, "nodeId": nodeID})
}
