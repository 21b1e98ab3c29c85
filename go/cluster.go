package odradektest

import (
	"fmt"
	"strings"
	"testing"
)

// A Node is the state of a node of a cluster. The ids of brokers begin at 1, and those of separate controllers at 3000.
type Node struct {
	ID int
	// Roles has "broker", "controller" or both.
	Roles []string
	// BootstrapServers is host:port of this node alone.
	BootstrapServers string
	IsRunning        bool
	IsStalled        bool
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

// StartNode starts a node again with its data and its port. It returns when the node is in sync, or at once while no
// majority of the controllers runs.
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

// StallNode makes a broker stop fetching as a follower. It stays alive.
func (b *Broker) StallNode(t testing.TB, id int) {
	t.Helper()
	call[any](t, b, "POST /nodes/{id}/stall", fields{"id": id})
}

// ReleaseNode lets a stalled broker fetch again.
func (b *Broker) ReleaseNode(t testing.TB, id int) {
	t.Helper()
	call[any](t, b, "POST /nodes/{id}/release", fields{"id": id})
}

// Restart stops a single broker, and starts it again with its data and its ports, as docker restart does.
func (b *Broker) Restart(t testing.TB) {
	t.Helper()
	call[any](t, b, "POST /broker/restart", nil)
}

// Pause makes a single broker stop serving its clients, which stay connected, as docker pause does.
func (b *Broker) Pause(t testing.TB) {
	t.Helper()
	call[any](t, b, "POST /broker/pause", nil)
}

// Unpause ends the pause. A restart, a reset and the end of a test end it too.
func (b *Broker) Unpause(t testing.TB) {
	t.Helper()
	call[any](t, b, "POST /broker/unpause", nil)
}

// A Partition has the ids of its leader and of its replicas. Leader is -1 if there is none.
type Partition struct {
	Leader      int
	LeaderEpoch int
	Replicas    []int
	ISR         []int
}

// WaitForLeader returns a partition when this broker leads it, or with -1 when it has no leader.
func (b *Broker) WaitForLeader(t testing.TB, topic string, partition, leader int) Partition {
	t.Helper()
	return b.waitForPartition(t, fields{"topic": topic, "partition": partition, "leader": leader})
}

// WaitForISR returns a partition when exactly these brokers are in sync. Without brokers, it waits for any leader.
func (b *Broker) WaitForISR(t testing.TB, topic string, partition int, isr ...int) Partition {
	t.Helper()
	ids := make([]string, len(isr))
	for i, id := range isr {
		ids[i] = fmt.Sprint(id)
	}
	return b.waitForPartition(t, fields{"topic": topic, "partition": partition, "isr": strings.Join(ids, ",")})
}

func (b *Broker) waitForPartition(t testing.TB, input fields) Partition {
	t.Helper()
	return call[Partition](t, b, "GET /topics/{topic}/partitions/{partition}", b.waiting(input))
}

// MoveLeader makes the replica on a node the leader of a partition.
func (b *Broker) MoveLeader(t testing.TB, topic string, partition, nodeID int) {
	t.Helper()
	call[any](t, b, "POST /topics/{topic}/leader", fields{"topic": topic, "partition": partition, "nodeId": nodeID})
}
