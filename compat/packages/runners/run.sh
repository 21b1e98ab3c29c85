#!/bin/bash
# Runs the packed package in an empty project under Vitest, Jest 29 and 30, Mocha, node:test, tap and Playwright: the
# recipes of docs/testing.md, the fixtures, a broker with every option under fake timers, and examples/orders.
# The argument `planted` plants bugs in that example, which takes minutes.
# Arguments choose the checks by a part of their name, and EXCEPT=PATTERN leaves some out.
# The recipe for Confluent's client runs only with the argument `Confluent`. It needs micromamba and a C++ compiler.
# ROUNDS=20 runs each recipe 20 times.
# Without arguments it also runs the fixtures under Vitest 4.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../../lib/checks.sh"
older_vitest=4.1.12 confluent=1.11.1
project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
export npm_config_audit=false npm_config_fund=false npm_config_loglevel=error npm_config_update_notifier=false
export npm_config_ignore_scripts=true npm_config_prefer_offline=true
# The tests load this dump.
export DUMP=$here/../../../test/fixtures/dump-format-1
export FAKE_S3=$here/../../../test/base/system/object-stores/fake-s3.ts

(cd "$here/../../.." && npm pack --pack-destination "$project" >/dev/null)
cd "$project"
cp "$here/package.json" .
npm install ./odradek-*.tgz
if [[ " $* " == *" Confluent "* ]]; then
  has_conda || { skip "the recipe for Confluent's client" "$without_conda" && exit; }
  npm install "@confluentinc/kafka-javascript@$confluent"
  "$here/compile-confluent.sh"
fi
# Jest 29 is that of another suite. Jest 29 and 30 load each other's packages when they share node_modules.
(cd "$here/../../features/registry" && source ../../lib/install.sh)
ln -s "$here/../../features/registry" jest-29
# tap is the repository's own, and confluent-kafka that of another suite.
ln -s "$here/../../../node_modules/tap" node_modules/tap
(cd "$here/../../clients/python" && source ../../lib/venv.sh)
export PATH=$here/../../clients/python/target/bin:$PATH
# The example is copied out of the package and installed as its README says.
cp -r node_modules/odradek/examples/orders example
(cd example && npm install --save-dev ../odradek-*.tgz && cp "$here"/example-*.mjs .)
# Node starts sooner without these certificates, and the checks download nothing.
run_checks() { rm -rf check-* fixtures-* && env -u NODE_EXTRA_CA_CERTS node "$here/checks.mjs" "$@" || status=1; }
status=0
run_checks "$@"
[ $# = 0 ] || exit $status

unset EXCEPT
echo "# Vitest $older_vitest"
# npm would follow this link into the packages of the repository.
rm node_modules/tap
npm install "vitest@$older_vitest"
run_checks 'fixtures, Vitest'
exit $status
