import os
from contextlib import ExitStack
from functools import cache

import pytest
from billing import bill, invoice_consumer, mail, run_shop
from cases import OPTIONS, PATIENCE, RUNS, SERVICES, each_test, has_value, start, steps_of
from confluent_kafka import Producer

application = ExitStack()


@pytest.fixture(scope="session")
def running_shop():
    with start() as broker, application:
        for name in RUNS:
            application.enter_context(run_shop(broker.bootstrap_servers, {"billing": bill, "mailer": mail}[name]))
        for name in SERVICES:
            broker.wait_for_group(name, service=True, timeout=PATIENCE)
        take(broker, steps_of(os.environ["SETUP"].split()))
        yield broker


@pytest.fixture
def shop(running_shop):
    with running_shop.use(**OPTIONS):
        yield running_shop


@each_test
def test_case(shop, steps):
    take(shop, steps)


@cache
def sender(servers):
    return Producer({"bootstrap.servers": servers})


def take(shop, steps):
    servers = shop.bootstrap_servers
    for step in steps:
        match step:
            case ["write", order]:
                shop.produce("orders", [order])
            case ["await", order]:
                shop.wait_for_messages("invoices", where=has_value(order), timeout=PATIENCE)
            case ["idle"]:
                shop.wait_for_idle(timeout=PATIENCE)
            case ["kill", node]:
                shop.node(int(node)).kill()
            case ["count", wanted]:
                found = len(shop.messages("invoices"))
                assert found == int(wanted), f"found {found} invoices"
            case ["seeded"]:
                assert len(shop.messages("prices")) == 1
            case ["joined", group_id]:
                shop.wait_for_group(group_id, timeout=PATIENCE)
            case ["send", invoice]:
                sender(servers).produce("invoices", invoice)
                sender(servers).flush()
            case ["read"]:
                with invoice_consumer(servers, "reader") as consumer:
                    assert consumer.poll(PATIENCE).value() == b"paid"
            case ["declare"]:
                shop.wait_for_group("billing", service=True, timeout=PATIENCE)
            case ["withdraw"]:
                shop.expect_stop("billing")
            case ["start"]:
                application.enter_context(run_shop(servers))
            case _:
                raise ValueError(step)
