"""Tests the installed wheel. The tests of a fixture depend on their order: each leaves a mess for the next."""

import asyncio
import dataclasses
import itertools
import json
import multiprocessing
import os
import re
import socket
import subprocess
import sys
import threading
from datetime import UTC, datetime, timedelta
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

import odradek
import pytest
from confluent_kafka import Consumer, Producer
from freezegun import freeze_time
from odradek._http import Http
from odradek.testcontainers import KafkaContainer

COMMAND = Path(sys.executable).with_name("odradek")
called = set()


@pytest.fixture(autouse=True, scope="module")
def _note_routes():
    call = Http._call

    def noted(self, method, target, *rest):
        called.add(f"{method} {target.partition('?')[0]}")
        return call(self, method, target, *rest)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Http, "_call", noted)
        yield


@pytest.fixture
def odradek_broker_options():
    return {"topics": {"orders": 1}, "config": {"auto.create.topics.enable": False}}


@pytest.fixture
def odradek_cluster_options():
    return {"topics": ["orders:1"]}


def send(running, value, **config):
    producer = Producer({"bootstrap.servers": running.bootstrap_servers, "client.id": "shop", **config})
    errors = []
    producer.produce("orders", value, on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    assert errors == [None]
    return producer


def values(running):
    return [message.value for message in running.messages("orders")]


def fetch(url):
    with build_opener(ProxyHandler({})).open(url) as response:
        return response.read().decode()


@pytest.mark.parametrize("codec", ["gzip", "snappy", "lz4", "zstd"])
def test_the_broker_reads_and_writes_a_codec(odradek_broker, codec):
    value = b"two books " * 10_000
    send(odradek_broker, value, **{"compression.type": codec})
    assert odradek_broker.activity.requests(client_id="shop", api="Produce")[0]["bytes"] < len(value) / 10
    server = ["--bootstrap-server", odradek_broker.bootstrap_servers]
    subprocess.run([COMMAND, "produce", "orders", "--codec", codec, *server], input=value, check=True)
    assert values(odradek_broker) == [value, value]


def test_records_keep_their_bytes(odradek_broker):
    headers = [("traceId", b"\xfe"), ("traceId", None)]
    time = datetime.now(UTC).replace(microsecond=0)
    records = ["ü", b"\x00\xff", {"key": b"\xff", "value": None, "headers": headers, "timestamp": time}]
    assert odradek_broker.produce("orders", [*records, {"value": {"order_id": 2**60}}])[3]["offset"] == 3
    assert values(odradek_broker) == ["ü".encode(), b"\x00\xff", None, b'{"order_id":1152921504606846976}']
    tombstone = odradek.Message("orders", 0, 2, int(time.timestamp()) * 1000, b"\xff", None, headers)
    assert odradek_broker.wait_for_messages("orders", 4)[2] == tombstone


def test_faults_hit_a_client(odradek_broker):
    faults = odradek_broker.faults
    error = faults.error("Produce", "NOT_ENOUGH_REPLICAS", client_id="shop", times=2)
    delay = faults.delay("Metadata", 0.01)
    send(odradek_broker, b"a")
    delay.hit()
    delay.remove()
    assert (error.hits, values(odradek_broker)) == (2, [b"a"])
    left = faults.disconnect("Produce")
    assert [fault.id for fault in faults.list()] == [left.id]


def test_the_fixture_has_reset_records_and_faults(odradek_broker):
    assert (values(odradek_broker), odradek_broker.faults.list()) == ([], [])


def test_a_consumer_that_begins_at_the_end_is_a_finding(odradek_broker):
    odradek_broker.produce("orders", ["a"])
    assert odradek_broker.findings() == []
    consumer = Consumer({"bootstrap.servers": odradek_broker.bootstrap_servers, "group.id": "late"})
    consumer.subscribe(["orders"])
    for _ in range(600):
        consumer.poll(0.1)
        if findings := odradek_broker.findings():
            break
    consumer.close()
    assert [(one["kind"], one["group_id"]) for one in findings] == [("missed-records", "late")]


def test_groups_and_activity_are_shown(odradek_broker):
    producer = send(odradek_broker, b"a", **{"enable.idempotence": True})
    servers = odradek_broker.bootstrap_servers
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "a/b c", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    consumer.commit(consumer.poll(60), asynchronous=False)
    assert odradek_broker.wait_for_group("a/b c", service=True)["group_id"] == "a/b c"
    assert odradek_broker.wait_for_no_lag("a/b c", topics=["orders"])[0]["offset"] == 1
    activity = odradek_broker.activity
    assert activity.group_events("a/b c")[0]["event"] == "join"
    assert "joined" in activity.events(group_id="a/b c", kind="assigned", with_tools=True)[0]["text"]
    assert "shop" in [client["client_id"] for client in activity.clients()]
    assert ([one["topic"] for one in activity.producers()], activity.transactions()) == (["orders"], [])
    odradek_broker.produce("orders", ["unread"])
    odradek_broker.wait_for_idle(groups=["a/b c"], ignore_topics=["orders"])
    odradek_broker.clear(topics=["orders"])
    odradek_broker.wait_for_idle(groups=["a/b c"], quiet=0.001)
    assert odradek_broker.messages("orders") == []
    consumer.close()
    with pytest.raises(odradek.WaitTimeout, match="service a/b c is gone"):
        odradek_broker.wait_for_idle(timeout=0.01)
    assert "service a/b c is gone" in odradek_broker.report()
    odradek_broker.expect_stop("a/b c")
    odradek_broker.wait_for_idle(groups=[])
    producer.flush()


def test_snapshots_and_the_clock(odradek_broker):
    odradek_broker.produce("orders", ["a"])
    odradek_broker.snapshot()
    odradek_broker.produce("orders", ["b"])
    odradek_broker.restore()
    assert values(odradek_broker) == [b"a"]
    odradek_broker.clock.advance(timedelta(days=4))
    odradek_broker.clock.advance(4 * 24 * 3600)
    assert odradek_broker.clock.now > datetime.now(UTC) + timedelta(days=7)
    assert values(odradek_broker) == []


def test_errors_have_the_message_of_the_broker(odradek_broker):
    with pytest.raises(odradek.ControlError, match="NOT_ENUF"):
        odradek_broker.faults.error("Produce", "NOT_ENUF")
    with pytest.raises(odradek.ControlError, match='did you mean "value"'):
        odradek_broker.produce("orders", [{"valeu": "a"}])
    with pytest.raises(odradek.WaitTimeout, match="orders"):
        odradek_broker.wait_for_messages("orders", timeout=0.01)
    with pytest.raises(odradek.WaitTimeout, match="did you mean orders"):
        odradek_broker.wait_for_messages("order", where=bool, timeout=0.01)
    with pytest.raises(TypeError, match="record 2: JSON cannot hold a value of the type set"):
        odradek_broker.produce("orders", ["a", {"value": {1}}])


def test_the_wheel_has_the_packages_that_load_at_first_use(odradek_broker):
    assert "# TYPE" in fetch(f"{odradek_broker.controls_url}/metrics")
    names = ["../dist/program/packages/re2js.cjs", "zstddec"]
    node, program = odradek._program.program()
    subprocess.run([node, "-e", f"{json.dumps(names)}.forEach(require)"], cwd=Path(program).parent, check=True)
    assert list(Path(program).parent.parent.glob("dist/program/packages/fs-native-extensions/prebuilds/*/*.node"))


def test_a_cluster_keeps_records_through_failures(odradek_cluster):
    odradek_cluster.move_leader("orders", 0, 1)
    send(odradek_cluster, b"before")
    odradek_cluster.node(1).kill()
    send(odradek_cluster, b"after")
    assert [message.value for message in odradek_cluster.wait_for_messages("orders", 2)] == [b"before", b"after"]
    odradek_cluster.node(1).start()
    odradek_cluster.node(1).heal()
    odradek_cluster.faults.clear()
    odradek_cluster.node(1).stop()
    odradek_cluster.node(2).isolate()
    odradek_cluster.node(3).kill()


def test_the_fixture_has_brought_all_nodes_back(odradek_cluster):
    assert [node.is_running for node in odradek_cluster.nodes] == [True] * 3
    send(odradek_cluster, b"a")
    assert values(odradek_cluster) == [b"a"]


def test_a_cluster_with_a_controller_loses_two_brokers():
    with odradek.start_cluster(controllers=1, topics="orders") as cluster:
        cluster.move_leader("orders", 0, 1)
        cluster.node(3).stall()
        cluster.node(2).kill()
        assert cluster.wait_for_partition("orders", 0, isr=[1, 3], timeout=60)["leader"] == 1
        cluster.node(3).release()
        cluster.node(1).kill()
        assert cluster.wait_for_partition("orders", 0, leader=3, timeout=60)["isr"] == [3]
        assert cluster.node(3000).is_running
        with pytest.raises(ValueError, match=r"ids are 1 to 3, 3000$"):
            cluster.node(4)


def test_chaos_says_that_an_unread_feed_proves_nothing(odradek_cluster):
    feed = {"refunds": [{"value": {"id": "{{n}}"}}], "returns": None}
    rules = {"expect": "refunds:orders", "match": "field:id", "each_record": True, "allow": "doubled"}
    odradek_cluster.chaos(feed=feed, feed_rate=5, strict=False, patience="1ms", **rules)
    checks = odradek_cluster.verdict()["checks"]
    assert [check["name"] for check in checks if check["proved_nothing"]] == ["refunds:orders", "returns"]


def test_chaos_finds_a_send_that_is_stored_twice(odradek_cluster):
    assert odradek_cluster.chaos(seed=1, duration=8) == 1
    stopping = threading.Event()

    def place_orders():
        producer = Producer({"bootstrap.servers": odradek_cluster.bootstrap_servers, "client.id": "shop"})
        for number in itertools.count():
            producer.produce("orders", str(number))
            if stopping.wait(0.05):
                break
        producer.flush(60)

    shop = threading.Thread(target=place_orders)
    shop.start()
    try:
        odradek_cluster.processed([])
        report = odradek_cluster.verdict()
    finally:
        stopping.set()
        shop.join()
    assert ("doubled", "shop") in [(one["kind"], one["client_id"]) for one in report["verdicts"]], report["text"]


def test_a_message_gives_its_json(odradek_broker):
    odradek_broker.produce("orders", [{"value": {"orderId": 17}}, {"value": None}])
    assert [one.json() for one in odradek_broker.messages("orders")] == [{"orderId": 17}, None]
    assert [one.value for one in odradek_broker.messages("orders", decode=True)] == [{"orderId": 17}, None]
    odradek_broker.produce("orders", ["a lamp"])
    with pytest.raises(ValueError, match="orders-0 at offset 2 is not JSON"):
        odradek_broker.messages("orders")[2].json()


def test_latest_reads_a_table(odradek_broker):
    def put(key, value):
        odradek_broker.produce("orders", [{"key": key, "value": value}])

    for key, value in [("lamp", 1), ("desk", 2), ("desk", None)]:
        put(key, value)
    assert [(one.key, one.value) for one in odradek_broker.messages("orders", latest=True)] == [(b"lamp", b"1")]
    # Each new record is written while the wait runs.
    following = {1: 2, 2: 3}

    def is_three(message):
        if message.value in following:
            put("lamp", following.pop(message.value))
        return message.value == 3

    [found] = odradek_broker.wait_for_messages("orders", where=is_three, decode=True, latest=True)
    assert (found.key, found.value) == ("lamp", 3)


def test_a_decoded_message_can_be_saved_as_json(odradek_broker):
    odradek_broker.produce("orders", [{"key": b"\xff", "value": '{"price": 1.50}'}])
    [message] = odradek_broker.messages("orders", decode=True)
    saved = json.loads(json.dumps(dataclasses.asdict(message)))
    assert saved["value"] == {"price": 1.5}
    odradek_broker.produce("orders", [odradek.DecodedMessage(**saved)])
    assert [(one.key, one.value) for one in odradek_broker.messages("orders")] == [(b"\xff", b'{"price": 1.50}')] * 2


def test_different_bytes_are_never_equal(odradek_broker):
    odradek_broker.produce("orders", [{"key": bytes([byte]), "value": "1"} for byte in (200, 201)])
    assert len({message.key for message in odradek_broker.messages("orders", decode=True)}) == 2
    odradek_broker.produce("orders", ["null"])
    with pytest.raises(ValueError, match="no tombstone"):
        odradek_broker.messages("orders")[2].json()
    with pytest.raises(odradek.ControlError, match="no tombstone"):
        odradek_broker.messages("orders", decode=True)


def test_a_wait_ends_under_a_frozen_clock(odradek_broker):
    odradek_broker.produce("orders", ["a lamp"])
    with freeze_time(), pytest.raises(odradek.WaitTimeout, match="selects 0 of the 1"):
        odradek_broker.wait_for_messages("orders", where=lambda _: False, timeout=0.2)


def test_use_resets_a_broker_without_services_for_one_test_at_a_time(odradek_broker):
    odradek_broker.produce("orders", ["a lamp"])
    with odradek_broker.use("outer") as broker:
        assert values(broker) == []
        with pytest.raises(odradek.ControlError, match="outer"), broker.use():
            pass


def test_use_names_a_missing_service(odradek_broker):
    with pytest.raises(odradek.WaitTimeout, match="billing"), odradek_broker.use(services="billing", timeout=0):
        pass


def test_the_fixture_has_forgotten_that_service(odradek_broker):
    odradek_broker.wait_for_idle()


def test_aio_has_every_control(odradek_cluster):
    def missing(plain, awaitable):
        return {name for name in dir(plain) if not name.startswith("_") and not hasattr(awaitable, name)}

    aio = odradek_cluster.aio
    assert missing(odradek_cluster, aio) == {"aio", "cluster_id", "pid"}
    assert missing(odradek_cluster.node(1), aio.node(1)) == set()
    for part in ("faults", "clock", "activity"):
        assert missing(getattr(odradek_cluster, part), getattr(aio, part)) == set()
    fault = asyncio.run(aio.faults.disconnect("Produce"))
    assert missing(odradek_cluster.faults.list()[0], fault) == set()
    assert asyncio.run(fault.hits()) == 0


def test_awaited_waits_leave_the_loop_free(odradek_broker):
    async def main(aio):
        # The default executor of a loop has at most 32 threads.
        waits = [aio.wait_for_messages("orders", timeout=60) for _ in range(33)]
        *found, _ = await asyncio.gather(*waits, aio.produce("orders", ["a lamp"]))
        assert {messages[0].value for messages in found} == {b"a lamp"}
        with pytest.raises(odradek.WaitTimeout, match="orders"):
            await aio.wait_for_messages("orders", 2, timeout=0)

    asyncio.run(main(odradek_broker.aio))


def test_a_cancelled_use_frees_the_broker(odradek_broker):
    async def main(aio):
        beginning = asyncio.ensure_future(aio.use().__aenter__())
        asyncio.get_running_loop().call_soon(beginning.cancel)
        with pytest.raises(asyncio.CancelledError):
            await beginning
        async with aio.use():
            assert await aio.messages("orders") == []

    asyncio.run(main(odradek_broker.aio))


def test_a_with_block_removes_its_fault(odradek_broker):
    with odradek_broker.faults.disconnect("Produce") as fault:
        assert [one.id for one in odradek_broker.faults.list()] == [fault.id]
    assert odradek_broker.faults.list() == []


def test_an_async_with_block_removes_its_fault(odradek_broker):
    async def main(faults):
        async with await faults.disconnect("Produce") as fault:
            assert [one.id for one in await faults.list()] == [fault.id]

    asyncio.run(main(odradek_broker.aio.faults))
    assert odradek_broker.faults.list() == []


def test_a_kafka_container_keeps_its_port_and_data_over_a_pause_and_a_restart():
    with KafkaContainer().with_kraft().with_env("KAFKA_NUM_PARTITIONS", 3) as kafka:
        address = kafka.get_bootstrap_server()
        assert address == f"{kafka.get_container_host_ip()}:{kafka.get_exposed_port(9093)}"
        created = kafka.exec("kafka-topics --bootstrap-server localhost:9092 --create --topic orders")
        assert created == (0, b"Created topic orders.\n")
        producer = Producer({"bootstrap.servers": address, "log_level": 0})
        kafka.get_wrapped_container().pause()
        producer.produce("orders", "a", partition=2)
        assert producer.flush(0.2) == 1
        kafka.get_wrapped_container().unpause()
        assert producer.flush(60) == 0
        kafka.get_wrapped_container().restart()
        producer.produce("orders", "b", partition=2)
        assert producer.flush(60) == 0
        assert [message.value for message in kafka.controls.messages("orders")] == [b"a", b"b"]


def test_a_kafka_container_refuses_by_name_what_needs_a_container():
    with pytest.raises(odradek.OdradekError, match=r"refuses with_network\(\)"):
        KafkaContainer().with_network(None)
    with pytest.raises(odradek.OdradekError, match="refuses the argument security_protocol"):
        KafkaContainer(security_protocol="SASL_PLAINTEXT")
    with pytest.raises(odradek.StartError, match="cannot set KAFKA_LISTENERS"):
        KafkaContainer().with_env("KAFKA_LISTENERS", "PLAINTEXT://:0").start()


def test_a_wait_asks_the_idle_function_until_it_says_yes(odradek_broker):
    answers = []
    with odradek_broker.use(between="clear", idle={"stock": lambda: answers.pop() if answers else True}):
        answers += [False, False]
        odradek_broker.wait_for_idle()
        assert answers == []


def test_a_long_topic_keeps_its_order_its_nulls_and_its_headers(odradek_broker):
    keys, values = [None, b"", b"\xff"], [b"", None, "Müller".encode(), b"\x00"]
    written = [(keys[at % 3], values[at % 4], [("a", None), ("a", b"%d" % at)][: at % 5]) for at in range(1201)]
    records = [{"key": key, "value": value, "headers": headers, "partition": 0} for key, value, headers in written]
    odradek_broker.produce("orders", records)
    assert [(one.key, one.value, one.headers) for one in odradek_broker.messages("orders")] == written


def test_the_tests_above_have_called_every_route(odradek_broker):
    paths = json.loads(fetch(f"{odradek_broker.controls_url}/openapi.json"))["paths"]
    routes = [f"{method.upper()} {path}" for path in paths for method in paths[path]]
    patterns = {route: re.sub(r"\{\w+\}", "[^/]+", route) for route in routes}
    assert len(routes) > 20
    assert [route for route in routes if not any(re.fullmatch(patterns[route], call) for call in called)] == []


def test_a_start_on_a_taken_port_fails_with_the_message_of_the_broker():
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(odradek.StartError, match=f"{port}.* in use"):
            odradek.start_broker(port=port)


def test_topics_have_options_and_a_field_takes_bytes(tmp_path):
    (tmp_path / "topics.yaml").write_text("orders:\n  config:\n    max.message.bytes: 200\n")
    (tmp_path / "a.proto").write_text('syntax = "proto3"; message A { bytes data = 1; }')
    formats = {"orders": {"value": {"file": tmp_path / "a.proto"}}}
    for topics in [{"orders": {"config": {"max.message.bytes": 200}}, "other": 2}, tmp_path / "topics.yaml"]:
        with odradek.start_broker(topics=topics, formats=formats) as broker:
            broker.produce("orders", [{"value": {"data": b"\xff"}}])
            assert values(broker) == [b"\x0a\x01\xff"]
            with pytest.raises(odradek.ControlError, match=r"max\.message\.bytes"):
                broker.produce("orders", [bytes(500)])


@pytest.mark.filterwarnings("ignore:This process .* is multi-threaded:DeprecationWarning")
def test_a_broker_with_seed_and_token_stops_beside_a_forked_process(tmp_path, monkeypatch):
    monkeypatch.setenv("KAFKA_LOG_DIRS", str(tmp_path / "other"))
    seed = tmp_path / "my orders.jsonl"
    seed.write_text('{"value":"a"}\n')
    with odradek.start_broker(seeds={"orders": seed}, config={"odradek.controls.token": "secret"}) as broker:
        assert values(broker) == [b"a"]
        with pytest.raises(odradek.ControlError, match="Bearer"):
            odradek.Controls(broker.controls_url).reset()
        with multiprocessing.get_context("fork").Pool(1):
            broker.stop()
    with pytest.raises(ProcessLookupError):
        os.kill(broker.pid, 0)
    assert list(tmp_path.iterdir()) == [seed]


def test_a_loaded_dump_has_its_offsets_also_after_a_reset(tmp_path):
    with odradek.start_broker() as source:
        source.produce("orders", ["a", "b"])
        for words in (["topics", "truncate", "orders", "--to-offset", "1"], ["dump", "-o", tmp_path / "my dump"]):
            subprocess.run([COMMAND, *words, "-b", source.bootstrap_servers], check=True)
    with odradek.start_broker(load=tmp_path / "my dump") as broker:
        broker.produce("orders", ["c"])
        broker.reset()
        assert [(message.offset, message.value) for message in broker.messages("orders")] == [(1, b"b")]


def test_the_schema_registry_has_the_files_also_after_a_reset(tmp_path):
    schema = tmp_path / "order.avsc"
    schema.write_text('"int"')
    with odradek.start_broker(schemas={"orders-value": schema}) as broker:
        broker.reset()
        assert json.loads(fetch(f"{broker.schema_registry_url}/subjects")) == ["orders-value"]


def test_records_are_encoded_and_decoded_by_their_schema(tmp_path):
    schema = tmp_path / "order.avsc"
    schema.write_text('{"type": "record", "name": "Order", "fields": [{"name": "orderId", "type": "int"}]}')
    with odradek.start_broker(topics=["orders"], schemas={"orders-value": schema}) as broker:
        common = {"key": "k", "value_subject": "orders-value", "headers": {"traceId": ["a", b"\xff"]}}
        broker.produce("orders", [{"value": {"orderId": order_id}, **common} for order_id in (1, 2)])
        assert values(broker) == [b"\0\0\0\0\1\2", b"\0\0\0\0\1\4"]
        first, second = broker.messages("orders", decode=True)
        assert (first.key, first.value) == ("k", {"orderId": 1})
        assert first.headers == [("traceId", b"a"), ("traceId", b"\xff")]
        assert broker.wait_for_messages("orders", 2, decode=True) == [first, second]
        assert broker.wait_for_messages("orders", where=lambda one: one.value["orderId"] == 2, decode=True) == [second]
        with pytest.raises(odradek.WaitTimeout, match="selects 0 of the 2 records"):
            broker.wait_for_messages("orders", where=lambda _: False, timeout=0.01)
