#!/bin/bash
# Runs the scenarios for the crate rdkafka, each on three nodes. Arguments choose scenarios by a part of their name.
# Needs kcat, make, compilers for C and C++, and either Rust >= 1.85 or micromamba, which then installs Rust.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/checks.sh
minor=$(cargo --version 2>/dev/null | cut -d. -f2) || minor=0
if ((minor < 85)); then
  has_conda || { skip 'the crate rdkafka' "needs Rust >= 1.85, or $without_conda" && exit; }
  conda rust rust=1.95
  PATH=$tools/rust/bin:$PATH
fi
# The crate compiles librdkafka, which takes much longer with optimization.
CFLAGS='-O0 -g0' cargo build --locked --quiet --target-dir target
node scenarios.js "$@"
