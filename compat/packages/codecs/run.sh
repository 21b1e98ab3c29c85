#!/bin/bash
# Runs the recipes of docs/typed-topics.md with the packed package, the real libraries and their code generators, and checks
# their types. It also loads a buf workspace and its descriptor sets. Arguments choose the scenarios by a part of their name.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
export npm_config_audit=false npm_config_fund=false npm_config_loglevel=error npm_config_update_notifier=false
export npm_config_ignore_scripts=true npm_config_prefer_offline=true KAFKAJS_NO_PARTITIONER_WARNING=1

(cd "$here/../../.." && npm pack --pack-destination "$project" >/dev/null)
cd "$project"
cp -R "$here/package.json" "$here/project/." .
npm install ./odradek-*.tgz
# Confluent's serializers are large, and another suite has them.
(cd "$here/../../features/registry" && source ../../lib/install.sh)
ln -s "$here/../../features/registry/node_modules/@confluentinc" node_modules/@confluentinc
node "$here/scenarios.js" "$@"
