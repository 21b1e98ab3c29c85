#!/bin/bash
# A consumer of each client library, at its defaults, is killed or paused, and another takes its place.
# Arguments choose the scenarios whose name contains one of them. install.sh says what it needs.
set -euo pipefail
cd "$(dirname "$0")"
./install.sh
node scenarios.js "$@"
