#!/bin/bash
# Runs the packed package in an empty project under Vitest, Jest 29 and 30, Mocha, node:test, tap and Playwright: the
# recipes of docs/testing.md, the fixtures, a broker with every option under fake timers, and examples/orders.
# Arguments choose the checks by a part of their name, and EXCEPT=PATTERN leaves some out.
# ROUNDS=20 runs each recipe 20 times.
# RELEASE=717165b takes the recipes, the example and the checks of that commit, and runs them on this build.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
export npm_config_audit=false npm_config_fund=false npm_config_loglevel=error npm_config_update_notifier=false
export npm_config_ignore_scripts=true npm_config_prefer_offline=true
# The tests load this dump.
export DUMP=$here/../../test/fixtures/dump-format-1
export FAKE_S3=$here/../../dist/test/base/system/object-stores/fake-s3.js

(cd "$here/../.." && npm pack --pack-destination "$project" >/dev/null)
cd "$project"
cp "$here/package.json" .
npm install ./odradek-*.tgz
# Jest 29 is that of another suite. Jest 29 and 30 load each other's packages when they share node_modules.
(cd "$here/../registry" && source ../lib/install.sh)
ln -s "$here/../registry" jest-29
# tap is the repository's own, and confluent-kafka that of another suite.
ln -s "$here/../../node_modules/tap" node_modules/tap
(cd "$here/../python" && source ../lib/venv.sh)
export PATH=$here/../python/target/bin:$PATH
# The example is copied out of the package and installed as its README says.
example=node_modules/odradek/examples/orders
if [ -n "${RELEASE:-}" ]; then
  mkdir release && git -C "$here/../.." archive "$RELEASE" compat/runners docs/testing.md examples/orders | tar -xC release
  here=$project/release/compat/runners example=release/examples/orders
fi
cp -r "$example" example
(cd example && npm install --save-dev ../odradek-*.tgz && cp "$here"/example-*.mjs .)
# Node starts sooner without these certificates, and the checks download nothing.
env -u NODE_EXTRA_CA_CERTS node "$here/checks.mjs" "$@"
