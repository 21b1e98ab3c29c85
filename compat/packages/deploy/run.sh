#!/bin/bash
# Checks the Helm chart and the systemd unit of deploy/.
#   compat/packages/deploy/run.sh          all parts, which take some minutes
#   compat/packages/deploy/run.sh PART...  these parts:
#     systemd   systemd-analyze reads the unit, and a broker runs under its filters
#     chart     what the chart and Kubernetes accept and refuse
#     cluster   three nodes through a cold start, a rolling update under load, a lost volume and a lagging node
#     recovery  two of three volumes are lost
#     secure    TLS, logins, the registry, the console, outside access, scaling and a renewed certificate
#     single    one node
# The control plane of Kubernetes is real. No kubelet runs: pods.js runs the pods on podman.
#   REPOSITORY=REGISTRY/odradek compat/packages/deploy/run.sh kubelets [NAME...]
# restarts and drains pods of that image under load, in the cluster of KUBECONFIG. The cluster needs three machines, one of which
# is cordoned for a while. This machine needs kubectl, helm and kcat, and must reach the names of pods and Services.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
if [ "${1:-}" = kubelets ]; then
  : "${REPOSITORY:?must name the image without its tag}"
  exec node kubelets.js "${@:2}"
fi
source ../../lib/checks.sh
source ../containers/engine.sh
# The scenarios take fixed ports and replace /etc/hosts, so they need the namespaces in which podman runs.
has_docker() { false; }

# systemd-analyze wants the program to exist, and only warns of a misspelt key.
verify_unit() (
  folder=$(mktemp -d) && trap 'rm -r "$folder"' EXIT
  sed 's|^ExecStart=odradek |ExecStart=true |' ../../../deploy/systemd/odradek.service >"$folder/odradek.service"
  warnings=$(systemd-analyze verify --recursive-errors=no "$folder/odradek.service" 2>&1) && [ -z "$warnings" ] ||
    { echo "$warnings" && exit 1; }
  systemd-analyze security --offline=true --threshold=20 "$folder/odradek.service"
)

serves_under_filters() (cd ../../.. && node scripts/test.js test/node/sandbox.long.test.ts)

check_systemd() {
  python3 ../../../test/node/hardened.py true 2>/dev/null || { skip systemd 'needs Python, libseccomp and systemd-analyze' && return; }
  check 'systemd-analyze accepts the unit, and rates its exposure at most 2 of 10' verify_unit
  check "the broker serves old records under the unit's filters" serves_under_filters
}

install_kubernetes() {
  apt_install kcat curl openssl && conda helm kubernetes-helm=4 && conda helm3 kubernetes-helm=3 &&
    conda kubernetes kubernetes-{server,client}=1.34 etcd &&
    use_podman && install_podman
}

check_chart() {
  local obstacle
  obstacle=$(engine_obstacle)
  [ -z "$obstacle" ] || { skip "$*" "${obstacle#*, and }" && return; }
  check 'helm, Kubernetes and podman are installed' install_kubernetes || return
  [ "$*" = chart ] || check 'the image builds' build_image ../../.. odradek-deploy:test || return
  HELM_3=$tools/helm3/bin/helm PATH=$tools/helm/bin:$tools/kubernetes/bin:$PATH with_engine node scenarios.js "${@/%/:}" || failed=$((failed + 1))
}

[ $# != 0 ] || set -- systemd chart cluster recovery secure single
of_chart=()
for part in "$@"; do
  case $part in
    systemd) check_systemd ;;
    chart | cluster | recovery | secure | single) of_chart+=("$part") ;;
    *) echo 'usage: compat/packages/deploy/run.sh [systemd|chart|cluster|recovery|secure|single]...' >&2 && exit 2 ;;
  esac
done
[ ${#of_chart[@]} = 0 ] || check_chart "${of_chart[@]}"
totals
