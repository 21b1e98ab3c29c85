"""Stands in for `testcontainers.kafka`. It starts Odradek in a process of its own, in place of a container."""

import re
import shlex
import subprocess
from collections.abc import Callable
from typing import NamedTuple, NoReturn, Self

from ._errors import OdradekError
from ._process import OwnedProcess, child_environment
from ._program import program
from ._running import Broker

__all__ = ["ExecResult", "KafkaContainer"]

_IMAGE = "use Testcontainers with Odradek's image"
_REFUSED = {
    name: way_on
    for way_on, names in {
        "remove the call": "with_kwargs with_tmpfs_mount maybe_emulate_amd64 reload",
        f"if other containers need the broker, {_IMAGE}": "with_network with_network_aliases",
        "use with_env()": "with_env_file",
        "start() returns when the broker serves clients, and its warnings go to standard error": "get_logs",
        "in place of docker commands, call restart(), pause() or unpause()": "get_container_id get_docker_client",
        _IMAGE: "with_command with_volume_mapping with_copy_into_container copy_into_container copy_from_container "
        "create_file get_container_info wait tc_start configure",
    }.items()
    for name in names.split()
}


def _refuse(what: str, way_on: str = _IMAGE) -> NoReturn:
    raise OdradekError(f"odradek.testcontainers runs no container, and refuses {what}: {way_on}")


class ExecResult(NamedTuple):
    exit_code: int
    output: bytes


class _Wrapped:
    """Has the methods of Docker's container object that interrupt a broker."""

    def __init__(self, broker: Broker) -> None:
        self.pause = broker.pause
        self.unpause = broker.unpause
        self._broker = broker

    def restart(self, *, timeout: float | None = None) -> None:
        """The broker stops cleanly and at once, so it needs no timeout."""
        self._broker.restart()

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_"):
            raise AttributeError(name)
        _refuse(f"get_wrapped_container().{name}", "call restart(), pause() or unpause()")


class KafkaContainer:
    """The broker offers the APIs of the Kafka release that the tag of `image` names. Nothing is pulled."""

    def __init__(self, image: str = "confluentinc/cp-kafka:7.6.0", port: int = 9093, **others: object) -> None:
        # The log line that Testcontainers awaits means that the broker serves clients, as the return of start() does.
        others.pop("wait_strategy_check_string", None)
        for name, value in others.items():
            if name not in ("listener_name", "security_protocol") or value != "PLAINTEXT":
                _refuse(f"the argument {name}")
        self.image = image
        self.port = port
        self.env: dict[str, str] = {}
        self._name: str | None = None
        self._host_port = 0
        self._broker: Broker | None = None

    def __getattr__(self, name: str) -> Callable[..., NoReturn]:
        if name not in _REFUSED:
            raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}", name=name, obj=self)
        return lambda *_, **__: _refuse(f"{name}()", _REFUSED[name])

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    def with_kraft(self) -> Self:
        """The broker always runs in KRaft mode."""
        return self

    def with_cluster_id(self, cluster_id: str) -> Self:
        return self.with_env("CLUSTER_ID", cluster_id)

    def with_env(self, key: str, value: object) -> Self:
        """Sets a broker config by a variable such as KAFKA_NUM_PARTITIONS. `start` refuses those about listeners."""
        self.env[key] = str(value)
        return self

    def with_envs(self, **variables: object) -> Self:
        for key, value in variables.items():
            self.with_env(key, value)
        return self

    def with_exposed_ports(self, *ports: str | int) -> Self:
        for port in ports:
            self._check_port("with_exposed_ports", port)
        return self

    def with_bind_ports(self, container: str | int, host: str | int | None = None) -> Self:
        self._check_port("with_bind_ports", container)
        self._host_port = int(host or 0)
        return self

    def with_name(self, name: str) -> Self:
        """Names the container in its `repr`."""
        self._name = name
        return self

    def __repr__(self) -> str:
        return f"<KafkaContainer {self._name or self.image}>"

    def waiting_for(self, strategy: object) -> Self:
        """`start` returns when the broker serves clients, which is what a strategy for Kafka waits for."""
        return self

    def start(self, timeout: float = 30) -> Self:
        """Returns when the broker serves clients. Raises StartError with the message of the broker."""
        if self._broker is not None:
            raise OdradekError("this KafkaContainer runs already: call stop() first")
        flags = [f"--stand-in={self.image}", f"--port={self._host_port}", "--controls=0", "--log-level=warn"]
        self._broker = Broker(OwnedProcess(flags, self.env, timeout), self.env.get("KAFKA_ODRADEK_CONTROLS_TOKEN"))
        return self

    def stop(self, force: bool = True, delete_volume: bool = True) -> None:
        """Ends the broker, and removes its data."""
        if not delete_volume:
            _refuse("stop() with delete_volume=False", "restart() keeps the data")
        broker, self._broker = self._broker, None
        if broker is not None:
            broker.stop()

    @property
    def controls(self) -> Broker:
        """Odradek's test controls, such as `faults` and `wait_for_messages`."""
        if self._broker is None:
            raise OdradekError("this KafkaContainer does not run: call start() first")
        return self._broker

    @property
    def status(self) -> str:
        if self._broker is None:
            return "not_started"
        return "running" if self._broker.is_running else "exited"

    def get_bootstrap_server(self) -> str:
        return self.controls.bootstrap_servers

    def get_container_host_ip(self) -> str:
        return self.get_bootstrap_server().rpartition(":")[0]

    def get_exposed_port(self, port: str | int) -> int:
        self._check_port("get_exposed_port", port)
        return int(self.get_bootstrap_server().rpartition(":")[2])

    def get_wrapped_container(self) -> _Wrapped:
        return _Wrapped(self.controls)

    def restart(self) -> None:
        """Keeps the data and the port."""
        self.controls.restart()

    def pause(self) -> None:
        self.controls.pause()

    def unpause(self) -> None:
        self.controls.unpause()

    def exec(self, command: str | list[str]) -> ExecResult:
        """Runs one of Apache Kafka's tools, such as kafka-topics. In its arguments, localhost:9092 is this broker."""
        if not isinstance(command, str | list):
            _refuse(f"exec() with {type(command).__name__}", "give the command as a list")
        path, *arguments = shlex.split(command) if isinstance(command, str) else command
        tool = re.search(r"(?:^|/)(kafka-[a-z-]+)(?:\.sh)?$", path)
        if tool is None:
            _refuse(f"exec() of {path}", "call a tool such as kafka-topics, without a shell")
        own_address = re.compile(rf"(?:localhost|127\.0\.0\.1):(?:9092|{self.port})\b")
        ended = subprocess.run(
            [*program(), tool[1], *(own_address.sub(self.get_bootstrap_server(), one) for one in arguments)],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env=child_environment({}),
        )
        return ExecResult(ended.returncode, ended.stdout)

    def _check_port(self, method: str, port: str | int) -> None:
        if str(port).removesuffix("/tcp") != str(self.port):
            _refuse(f"{method}({port})", f"clients connect to port {self.port}")
