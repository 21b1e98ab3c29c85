#!/bin/bash
# Builds the image and runs it in real containers: on a Docker engine if one answers, otherwise on podman (engine.sh).
#   compat/packages/containers/run.sh            the quick parts: confluent and python
#   compat/packages/containers/run.sh converted  the files that `odradek compose` has converted
#   compat/packages/containers/run.sh all        all parts, which take some minutes
#   compat/packages/containers/run.sh PART...    these parts; parts.sh describes them
# With a Docker engine, the ports 9092 to 9094, 38080, 38081 and 39092 to 39094 of this machine must be free.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
source ../../lib/checks.sh
source ./engine.sh

parts=("$@")
[ $# != 0 ] || parts=(confluent python)
converted=(stack networks clickhouse authorizer conditions profiles hostname-command redpanda debezium)
[ "${1:-}" != converted ] || parts=("${converted[@]}")
[ "${1:-}" != all ] || parts=(plain habits apache confluent bitnami wurstmeister sasl-ssl "${converted[@]}" volumes java node python go)

# Installs a module while the network can still be reached.
install_module() (
  set -e
  case $1 in
    java) cd java && source ../../../lib/jars.sh && download_jars target/jars ;;
    volumes) cd ../../comparisons/apache/releases && source ../../../lib/jars.sh && download_jars ../../../packages/containers/target/kafka-3.6 -Dkafka.version=3.6.2 ;;
    node) cd node && source ../../../lib/install.sh ;;
    python) cd python && source ../../../lib/venv.sh ;;
    go) cd go && go build -o target/module . ;;
  esac
)

obstacle=$(engine_obstacle)
if [ -n "$obstacle" ]; then
  skip containers "$obstacle" && totals
  exit
fi
command -v kcat >/dev/null || { echo 'kcat is not installed (Debian: apt-get install kcat)' >&2 && exit 1; }
for part in "${parts[@]}"; do install_module "$part" || exit 1; done
# Testcontainers' modules read a version of Confluent's image from the tag, and use ZooKeeper or KRaft accordingly.
check 'the image builds' build_image ../../.. odradek-compat:{0.0.0,8.4.0} || { totals; exit; }
with_engine ./parts.sh "${parts[@]}"
