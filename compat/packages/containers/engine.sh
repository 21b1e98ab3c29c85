# Runs containers on a Docker engine if one answers, and otherwise on podman. Source it after lib/checks.sh.
#
# Podman needs Debian, root and micromamba. It pulls nothing: a base of Debian and conda-forge's Node stands in for the
# node image. It runs in network and mount namespaces of its own, so its containers and ports reach nothing else.
podman_home=$(realpath -m "$tools/containers")

has_docker() { [ -z "${IN_PODMAN:-}" ] && docker info >/dev/null 2>&1; }

# Prints why this machine cannot run containers, or nothing if it can.
engine_obstacle() {
  if has_docker || [ -n "${IN_PODMAN:-}" ]; then return; fi
  local reason
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then reason='needs Debian and root'
  elif ! has_conda; then reason=$without_conda
  elif ! unshare --net --mount true 2>/dev/null; then reason='needs the right to create namespaces'
  else return; fi
  echo "no Docker engine answers, and podman $reason"
}

use_podman() {
  export CONTAINERS_CONF=$podman_home/containers.conf CONTAINERS_STORAGE_CONF=$podman_home/storage.conf
  export PODMAN_IGNORE_CGROUPSV1_WARNING=1 PATH=$podman_home/bin:$PATH
}

install_podman() {
  apt_install buildah netavark aardvark-dns iptables iproute2 debootstrap && locked "$podman_home" prepare_podman
}

prepare_podman() {
  [ ! -f "$podman_home/prepared" ] || return 0
  # Testcontainers does not understand how Debian's podman 4.3 reports published ports.
  rm -rf --one-file-system "$podman_home"/{engine,node,debian} && mkdir -p "$podman_home/bin" &&
    locked "$tools" micromamba create -qy -p "$podman_home/engine" -c conda-forge podman crun docker-compose &&
    locked "$tools" micromamba create -qy -p "$podman_home/node" -c conda-forge nodejs=26 || return
  ln -sf "$podman_home"/engine/bin/{podman,crun,conmon,docker-compose} "$podman_home/bin"
  # These settings also work inside a container, which has no systemd, no cgroups of its own, and low limits.
  cat >"$CONTAINERS_CONF" <<END
[containers]
cgroups = "disabled"
default_ulimits = ["nofile=8192:8192", "nproc=4096:4096"]
[engine]
cgroup_manager = "cgroupfs"
conmon_path = ["$podman_home/bin/conmon"]
events_logger = "file"
lock_type = "file"
tmp_dir = "/run/libpod"
[engine.runtimes]
crun = ["$podman_home/bin/crun"]
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
END
  cat >"$CONTAINERS_STORAGE_CONF" <<END
[storage]
driver = "overlay"
graphroot = "$podman_home/store"
runroot = "$podman_home/state"
END
  make_base && touch "$podman_home/prepared"
}

# The base trusts the certificates that this machine trusts, since npm may have to pass a proxy.
make_base() {
  local root=$podman_home/debian base
  debootstrap --variant=minbase bookworm "$root" && chroot "$root" useradd --create-home --uid 1000 node &&
    base=$(buildah from scratch) &&
    buildah add "$base" "$root" / &&
    buildah add "$base" "$podman_home/node" /usr/local &&
    buildah add "$base" /etc/ssl/certs/ca-certificates.crt /ca.pem &&
    buildah config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
      --env NODE_EXTRA_CA_CERTS=/ca.pem --env OPENSSL_CONF=/dev/null "$base" &&
    buildah commit --rm "$base" localhost/base
}

# build_image FOLDER NAME...: builds the Dockerfile of the folder, and gives the image these names.
build_image() {
  local folder=$1 names=("${@:2}")
  if has_docker; then
    docker build "${names[@]/#/--tag=}" "$folder"
    return
  fi
  use_podman && install_podman &&
    buildah tag localhost/base "docker.io/library/$(grep -om1 'node:[^ ]*' "$folder/Dockerfile")" &&
    buildah build --layers --pull-never --isolation chroot --format docker "${names[@]/#/--tag=docker.io/library/}" "$folder"
}

# with_engine COMMAND...: runs a program that can use `docker`, `docker compose` and Docker's API. Runs on podman take
# turns, since each removes all containers of the store.
with_engine() {
  if has_docker; then
    "$@"
  else
    (use_podman && flock --close "$podman_home/lock" unshare --net --mount "$(dirname "${BASH_SOURCE[0]}")/in-podman.sh" "$@")
  fi
}
