"""Starts a broker or a cluster that this process owns."""

import json
from collections.abc import Iterable, Mapping
from functools import cached_property
from os import PathLike, fspath
from typing import Any, Self, TypedDict, Unpack

from . import _current_test as current
from ._aio import AsyncBroker, AsyncCluster
from ._controls import Controls
from ._http import Http
from ._process import OwnedProcess

Topics = str | Iterable[str] | Mapping[str, int | Mapping[str, Any]] | PathLike[str]


class BrokerOptions(TypedDict, total=False):
    """The options of `start_broker`."""

    topics: Topics
    seeds: Mapping[str, str | PathLike[str]] | None
    formats: Mapping[str, Mapping[str, Any]] | str | PathLike[str] | None
    load: str | PathLike[str] | None
    schema_registry: bool
    schemas: Mapping[str, str | PathLike[str]] | None
    config: Mapping[str, object] | None
    port: int
    data_dir: str | PathLike[str] | None
    as_version: str | None
    log_level: str
    flags: Iterable[str]


class Broker(Controls):
    """A running broker. A `with` block stops it."""

    def __init__(self, process: OwnedProcess, token: str | None) -> None:
        super().__init__(process.ready["controls"], token)
        self._process = process
        self.bootstrap_servers: str = process.ready["bootstrap"]
        self.schema_registry_url: str | None = process.ready["schemaRegistry"]
        self.cluster_id: str = process.ready["clusterId"]
        self.pid: int = process.ready["pid"]
        current.started.append(self._http)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} at {self.bootstrap_servers}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    @cached_property
    def aio(self) -> AsyncBroker:
        return AsyncBroker(self)

    @property
    def is_running(self) -> bool:
        return self._process.is_running

    def stop(self) -> None:
        """Returns when the process has ended and its temporary data is deleted."""
        if self._http in current.started:
            current.started.remove(self._http)
            current.release(self._http)
        self._process.stop()


class Node:
    """A node of a cluster. One that is only a controller has no `bootstrap_servers`."""

    def __init__(
        self, http: Http, node_id: int, bootstrap_servers: str | None, schema_registry_url: str | None = None
    ) -> None:
        self._http = http
        self.id = node_id
        self.bootstrap_servers = bootstrap_servers
        self.schema_registry_url = schema_registry_url

    @property
    def is_running(self) -> bool:
        return any(node["id"] == self.id and node["is_running"] for node in self._http.get("nodes"))

    def kill(self) -> None:
        """Ends the node as kill -9 does."""
        self._http.post("nodes", self.id, "kill")

    def stop(self) -> None:
        """Stops the node after it has handed over its leadership."""
        self._http.post("nodes", self.id, "stop")

    def start(self) -> None:
        """Starts the node again on its data and its port, and waits until it is in sync."""
        self._http.post("nodes", self.id, "start")

    def isolate(self) -> None:
        """Cuts the connections to the other nodes. Clients still reach the node."""
        self._http.post("nodes", self.id, "isolate")

    def heal(self) -> None:
        """Ends the isolation."""
        self._http.post("nodes", self.id, "heal")

    def stall(self) -> None:
        """Makes the broker stop fetching as a follower. It stays alive."""
        self._http.post("nodes", self.id, "stall")

    def release(self) -> None:
        """Lets the broker fetch again."""
        self._http.post("nodes", self.id, "release")


class Cluster(Broker):
    """Several running nodes in one process."""

    def __init__(self, process: OwnedProcess, token: str | None) -> None:
        super().__init__(process, token)
        self.nodes = [
            Node(self._http, node["id"], node["bootstrap"], node["schemaRegistry"]) for node in process.ready["nodes"]
        ]

    @cached_property
    def aio(self) -> AsyncCluster:
        return AsyncCluster(self)

    def node(self, node_id: int) -> Node:
        """Returns a node. The ids of brokers begin at 1, and those of separate controllers at 3000."""
        for node in self.nodes:
            if node.id == node_id:
                return node
        controllers = [node.id for node in self.nodes if node.bootstrap_servers is None]
        ids = ", ".join(map(str, [f"1 to {len(self.nodes) - len(controllers)}", *controllers]))
        raise ValueError(f"there is no node {node_id}; ids are {ids}")


def start_broker(**options: Unpack[BrokerOptions]) -> Broker:
    """Returns a broker when it serves clients. Raises StartError with the message of the broker."""
    return Broker(*_start(1, 0, **options))


def start_cluster(*, brokers: int = 3, controllers: int = 0, **options: Unpack[BrokerOptions]) -> Cluster:
    """Returns a cluster when all its brokers serve clients. The other options are those of `start_broker`.

    `controllers` adds nodes that are only controllers, so that all brokers but one can die.
    """
    if brokers < 2 and not controllers:
        raise ValueError(f"brokers must be at least 2, got {brokers}; use start_broker for a single node")
    return Cluster(*_start(brokers, controllers, **options))


def _start(
    brokers: int,
    controllers: int,
    /,
    *,
    topics: Topics = (),
    seeds: Mapping[str, str | PathLike[str]] | None = None,
    formats: Mapping[str, Mapping[str, Any]] | str | PathLike[str] | None = None,
    load: str | PathLike[str] | None = None,
    schema_registry: bool = False,
    schemas: Mapping[str, str | PathLike[str]] | None = None,
    config: Mapping[str, object] | None = None,
    port: int = 0,
    data_dir: str | PathLike[str] | None = None,
    as_version: str | None = None,
    log_level: str = "error",
    flags: Iterable[str] = (),
) -> tuple[OwnedProcess, str | None]:
    """Returns the process and the token of its controls."""
    settings = {key: _config_text(value) for key, value in (config or {}).items()}
    needs_registry_port = (schema_registry or schemas) and "odradek.schema.registry.listener" not in settings
    pairs = [
        ("brokers", brokers),
        ("controllers", controllers or None),
        ("port", port),
        ("controls", 0),
        ("schema-registry", 0 if needs_registry_port else None),
        ("data-dir", data_dir and fspath(data_dir)),
        ("load", None if load is None else fspath(load)),
        ("formats", None if formats is None else _formats_text(formats)),
        ("as-version", as_version),
        ("log-level", log_level),
        *_topic_flags(topics),
        *(("seed", f"{topic}={fspath(file)}") for topic, file in (seeds or {}).items()),
        *(("schema", f"{subject}={fspath(file)}") for subject, file in (schemas or {}).items()),
        *(("set", f"{key}={value}") for key, value in settings.items()),
    ]
    process = OwnedProcess([*(f"--{name}={value}" for name, value in pairs if value is not None), *flags])
    return process, settings.get("odradek.controls.token")


def _topic_flags(topics: Topics) -> list[tuple[str, str]]:
    if isinstance(topics, PathLike):
        return [("topics", fspath(topics))]
    if not isinstance(topics, Mapping):
        return [("topic", topic) for topic in ([topics] if isinstance(topics, str) else topics)]
    return [
        ("topics", json.dumps({name: dict(given)}, default=fspath))
        if isinstance(given, Mapping)
        else ("topic", f"{name}:{given}")
        for name, given in topics.items()
    ]


def _formats_text(formats: Mapping[str, Mapping[str, Any]] | str | PathLike[str]) -> str:
    return json.dumps(dict(formats), default=fspath) if isinstance(formats, Mapping) else fspath(formats)


def _config_text(value: object) -> str:
    if isinstance(value, list | tuple):
        return ",".join(map(_config_text, value))
    return str(value).lower() if isinstance(value, bool) else str(value)
