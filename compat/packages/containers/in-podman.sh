#!/bin/bash
# in-podman.sh COMMAND...: runs a command for which podman plays Docker, and then removes the containers.
# `with_engine` of engine.sh starts this script in new network and mount namespaces.
set -uo pipefail
if [ "$(readlink /proc/self/ns/mnt)" = "$(readlink "/proc/$PPID/ns/mnt")" ] || [ -n "$(ip -o link show up)" ]; then
  echo 'in-podman.sh needs namespaces of its own: use with_engine of engine.sh' >&2
  exit 2
fi
ip link set lo up && mount -t tmpfs tmpfs /run || exit 1
# crun does not start while it sees both versions of cgroups.
! mountpoint -q /sys/fs/cgroup/unified || umount /sys/fs/cgroup/unified

mkdir /run/bin
cat >/run/bin/docker <<'END'
#!/bin/sh
if [ "$1" = compose ]; then shift && exec docker-compose "$@"; else exec podman "$@"; fi
END
chmod +x /run/bin/docker
# Testcontainers would pull Ryuk, which removes containers. The trap below does that here.
export PATH=/run/bin:$PATH DOCKER_HOST=unix:///run/docker.sock TESTCONTAINERS_RYUK_DISABLED=true IN_PODMAN=true
# Ports are published in this namespace, also if this machine is itself a container.
export TESTCONTAINERS_HOST_OVERRIDE=localhost TESTCONTAINERS_CONNECTION_MODE=docker_host

podman system service --time 0 "$DOCKER_HOST" 2>/run/podman.log &
service=$!
# Podman leaves the timers of health checks to systemd. This loop checks each container until it is healthy.
while sleep 1; do
  for id in $(podman ps -q --filter health=starting --filter health=unhealthy); do podman healthcheck run "$id"; done
done >/dev/null 2>&1 &
checks=$!
trap 'kill $checks; podman rm --all --force --volumes --time 0 >/dev/null 2>&1; kill $service' EXIT
until [ -S /run/docker.sock ]; do
  kill -0 $service 2>/dev/null || { cat /run/podman.log >&2 && exit 1; }
  sleep 0.1
done
"$@"
