"""A test in Python that starts a broker of its own, and controls it over HTTP."""

import json
import os
import pathlib
import subprocess
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager

from confluent_kafka import Consumer, Producer

from runner import eventually_equal, scenario

ODRADEK = pathlib.Path(__file__).parents[3] / "bin" / "odradek.js"


class Broker:
    """A broker with the topic orders."""

    def __init__(self, bootstrap: str, url: str) -> None:
        self.bootstrap = bootstrap
        self._url = url

    def ask(self, method: str, path: str, body: object = None) -> object:
        data = None if body is None else json.dumps(body).encode()
        with urllib.request.urlopen(urllib.request.Request(self._url + path, data, method=method)) as response:
            return json.load(response)


@contextmanager
def new_broker() -> Iterator[Broker]:
    command = ["node", str(ODRADEK), "--port", "0", "--controls", "0", "--topic", "orders:1"]
    environment = {name: value for name, value in os.environ.items() if name != "BOOTSTRAP_SERVERS"}
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment) as process:
        try:
            found = {}
            for line in process.stdout:
                name, _, value = line.strip().partition(": ")
                found[name] = value
                if line.startswith("ready"):
                    break
            yield Broker(found["bootstrap"], found["metrics"].removesuffix("/metrics"))
        finally:
            process.terminate()


@scenario("controls: a producer retries over two NOT_ENOUGH_REPLICAS answers")
def retried() -> None:
    with new_broker() as broker:
        fault = broker.ask("POST", "/faults", {"api": "Produce", "error": "NOT_ENOUGH_REPLICAS", "times": 2})
        producer = Producer({"bootstrap.servers": broker.bootstrap, "retry.backoff.ms": 10})
        producer.produce("orders", b"one book")
        assert producer.flush(30) == 0
        assert broker.ask("GET", f"/faults/{fault['id']}")["hits"] == 2
        [message] = broker.ask("GET", "/topics/orders/messages?count=1")
        assert message["value"] == "one book", message


@scenario("controls: the session of a consumer expires at once by the clock")
def expired() -> None:
    with new_broker() as broker:
        assignments = []
        # The session would outlast this scenario.
        settings = {"group.id": "readers", "session.timeout.ms": 300_000, "heartbeat.interval.ms": 100}
        consumer = Consumer({"bootstrap.servers": broker.bootstrap, **settings})
        consumer.subscribe(["orders"], on_assign=lambda _, partitions: assignments.append(partitions))

        def joins() -> int:
            consumer.poll(0.1)
            return len(assignments)

        eventually_equal(1, joins)
        [member] = broker.ask("GET", "/groups/readers")["members"]
        broker.ask("POST", "/clock", {"advance": "1h"})
        eventually_equal(2, joins)
        [successor] = broker.ask("GET", "/groups/readers")["members"]
        assert successor["memberId"] != member["memberId"], "the member has kept its session"
        consumer.close()


@scenario("controls: after a reset each test finds an empty broker")
def emptied() -> None:
    with new_broker() as broker:
        producer = Producer({"bootstrap.servers": broker.bootstrap})
        for order in ("one book", "two books"):
            producer.produce("orders", order.encode())
            assert producer.flush(30) == 0
            found = broker.ask("GET", "/topics/orders/messages?count=1")
            assert [(message["offset"], message["value"]) for message in found] == [(0, order)], found
            broker.ask("POST", "/faults", {"api": "Produce", "error": "NOT_ENOUGH_REPLICAS"})
            broker.ask("POST", "/reset")
            assert broker.ask("GET", "/faults") == []
            assert broker.ask("GET", "/topics/orders/messages") == []
