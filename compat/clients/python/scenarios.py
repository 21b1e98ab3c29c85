"""Runs the scenarios that the imported modules register, or those whose name contains one of the arguments."""

import logging
import sys

import aiokafka_scenarios
import confluent_scenarios
import controls_scenarios
import kafka_python_scenarios
from runner import run

# The clients log every failed connection while the broker restarts.
logging.getLogger().addHandler(logging.NullHandler())
run("python", sys.argv[1:])
