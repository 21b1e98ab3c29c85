#!/bin/bash
# Runs the table of cases.js, the reports of failed tests and the manual's recipes from the built packages for Node, Python,
# Java and Go. Arguments choose the scenarios whose name contains one of them, such as 'Go:', 'a crash' or 'recipes'.
# 'under load' repeats a right suite ROUNDS times (20), beside BUSY processes (2) that only compute.
# 'an outbox' runs OUTBOX_ROUNDS times (1).
# Needs a JDK of 17 or newer, Maven, Go and Python.
set -euo pipefail
cd "$(dirname "$0")"
projects=$(mktemp -d)
trap 'rm -rf "$projects"' EXIT
PROJECTS=$projects node scenarios.js "$@"
