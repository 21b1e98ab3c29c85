#!/bin/bash
# Runs the scenarios for the crate rdkafka, most on three nodes. Arguments choose scenarios by a part of their name.
# Needs kcat, make, compilers for C and C++, and Rust 1.100.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/checks.sh
minor=$(cargo --version 2>/dev/null | cut -d. -f2) || minor=0
((minor >= 100)) || { skip 'the crate rdkafka' 'needs cargo 1.100 or newer: https://rustup.rs' && exit; }
# The crate compiles librdkafka, which takes much longer with optimization.
CFLAGS='-O0 -g0' cargo build --locked --quiet --target-dir target
node scenarios.js "$@"
