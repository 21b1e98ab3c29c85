"""A Kafka-wire-compatible broker or cluster for tests, in a process of its own."""

from ._aio import AsyncBroker, AsyncCluster, AsyncControls, AsyncFault, AsyncNode
from ._controls import Activity, Clock, Controls, Fault, Faults
from ._errors import ControlError, OdradekError, ServiceError, StartError, WaitTimeout
from ._records import DecodedMessage, Message
from ._running import Broker, BrokerOptions, Cluster, Node, start_broker, start_cluster

__all__ = [
    "Activity",
    "AsyncBroker",
    "AsyncCluster",
    "AsyncControls",
    "AsyncFault",
    "AsyncNode",
    "Broker",
    "BrokerOptions",
    "Clock",
    "Cluster",
    "ControlError",
    "Controls",
    "DecodedMessage",
    "Fault",
    "Faults",
    "Message",
    "Node",
    "OdradekError",
    "ServiceError",
    "StartError",
    "WaitTimeout",
    "start_broker",
    "start_cluster",
]
