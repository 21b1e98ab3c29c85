"""Most of these tests fail on purpose. ../reports.js reads their reports and warnings."""

import unittest

import odradek
import pytest


@pytest.fixture(scope="session")
def address():
    with odradek.start_broker(topics=["orders"]) as broker:
        yield broker.controls_url


@pytest.fixture
def broken():
    with odradek.start_broker() as broker:
        broker.produce("orders", ["a lamp"])
        raise RuntimeError


def test_has_only_the_address(address):
    odradek.Controls(address).produce("orders", ["a lamp"])
    pytest.fail()


def test_fails_inside_use(address):
    with odradek.Controls(address).use() as broker:
        broker.produce("orders", ["a lamp"])
        pytest.fail()


def test_passes(address):
    assert odradek.Controls(address).produce("orders", ["a chair"])


def test_fails_without_kafka():
    pytest.fail()


def test_fails_where_sockets_are_forbidden(monkeypatch):
    monkeypatch.setattr("socket.create_connection", lambda *_: pytest.fail("no network"))
    pytest.fail()


def test_fails_in_a_fixture(broken):
    pass


class WithUnittest(unittest.TestCase):
    def setUp(self):
        self.broker = odradek.start_broker()
        self.addCleanup(self.broker.stop)

    def test_fails(self):
        self.broker.produce("orders", ["a lamp"])
        self.fail()


def test_fails_with_the_fixture(odradek_broker):
    odradek_broker.produce("orders", ["a lamp"])
    pytest.fail()


def test_proves_nothing(odradek_broker):
    odradek_broker.wait_for_idle()


@pytest.mark.asyncio
async def test_blocks_the_loop(odradek_broker):
    odradek_broker.produce("orders", ["a lamp"])
    odradek_broker.wait_for_messages("orders")


def test_fault_is_never_hit(odradek_broker):
    odradek_broker.faults.error("Produce", "NOT_ENOUGH_REPLICAS")
