#!/bin/bash
# Each client library runs a small application with a retry topic and a dead-letter topic, with client ids of its own and
# with its default. `odradek watch` and `odradek trace` must agree with what the services have printed.
#   run.sh [--library NAME]... [one] [three] [kill]
# Needs kcat, a JDK of 17 or newer, Maven, Go and Python.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/lock.sh
locked . ./install.sh
node main.js "$@"
