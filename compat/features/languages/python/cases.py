"""Reads a case of ../cases.js from the environment."""

import os

import odradek
import pytest

PATIENCE = 60
RUNS, SERVICES = (os.environ[name].replace(",", " ").split() for name in ("RUNS", "SERVICES"))
OPTIONS = {"between": os.environ["BETWEEN"] or None, "strict": {"true": True, "false": False}.get(os.environ["STRICT"])}


def steps_of(words):
    return [word.split(":") for word in words]


each_test = pytest.mark.parametrize(
    "steps",
    [pytest.param(steps_of(steps), id=name) for name, *steps in map(str.split, os.environ["TESTS"].splitlines())],
)


def start():
    starter = odradek.start_broker if os.environ["BROKERS"] == "1" else odradek.start_cluster
    seed = os.environ["SEED"]
    return starter(topics=["orders:1", "invoices:1"], seeds={"prices": seed} if seed else None)


def has_value(text):
    return lambda message: message.value == text.encode()
