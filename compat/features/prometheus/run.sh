#!/bin/bash
# Prometheus scrapes three nodes, and evaluates deploy/prometheus/alerts.yml while real failures come and go.
# With the first argument `all` it causes the slow failures too, and tolerates no alert that a busy machine could cause.
# DASHBOARDS names a folder with Strimzi's Grafana dashboards, whose queries are then counted.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/checks.sh
# The namespaces give the nodes fixed ports, and small volumes that can be filled.
isolated=(unshare --map-root-user --net --mount)
has_conda || { skip prometheus "$without_conda" && exit; }
"${isolated[@]}" ip link set lo up 2>/dev/null || { skip prometheus 'needs unshare, ip and the right to create namespaces' && exit; }
conda prometheus prometheus=2.34
if [ "${1:-}" = all ]; then export THOROUGH=1 && shift; fi
WORK_DIR=$(mktemp -d)
trap 'rm -rf "$WORK_DIR"' EXIT
export WORK_DIR PATH=$tools/prometheus/bin:$PATH KAFKAJS_NO_PARTITIONER_WARNING=1
# conda-forge's package lacks promtool. Debian's is only unpacked, since an installation would start a service.
unpack_promtool() (
  cd "$WORK_DIR" && apt_get download -qq prometheus && dpkg -x prometheus_*.deb debian &&
    mv debian/usr/bin/promtool "$tools/prometheus/bin"
)
if command -v promtool >/dev/null || unpack_promtool; then
  promtool test rules rules.test.yml
else
  skip 'promtool test rules' 'needs promtool, or Debian and root'
fi
"${isolated[@]}" sh -c 'ip link set lo up && exec node scenarios.js "$@"' sh "$@"
