#!/bin/bash
# volumes.sh MB_PER_SECOND WRITE_MS COMMAND...
# Runs the command beside three ext4 volumes of that speed, whose writes each take WRITE_MS longer. They are mounted at
# $SLOW_VOLUMES/1 to 3, in mount and network namespaces of their own, and are removed when the command ends.
# DIRTY_MB limits the dirty pages of each volume. 0, the default, leaves the limit of the machine.
# QUEUE is the number of requests in a device's queue. OVERLAY=true puts overlayfs on top, which syncs only whole files.
[ -n "$SLOW_VOLUMES" ] || SLOW_VOLUMES=$(mktemp -d) exec unshare --mount --net bash "$0" "$@"
root=$SLOW_VOLUMES bits=$(($1 * 8000000)) delay=$2
shift 2
devices=()

set_device() { echo "$3" >"/sys/block/${1#/dev/}/$2"; }

remove() {
  set +e
  for n in 1 2 3; do echo 100G >"$root/rate$n"; done
  if [ "${OVERLAY:-}" = true ]; then umount "$root"/{1,2,3}; fi
  for n in 1 2 3; do umount "$root/$n" || umount --lazy "$root/$n"; done
  # A loop device keeps its settings for its next user.
  for device in "${devices[@]}"; do
    if [ "${DIRTY_MB:-0}" != 0 ]; then set_device "$device" bdi/strict_limit 0 && set_device "$device" bdi/max_ratio 100; fi
    set_device "$device" queue/max_sectors_kb 0
    set_device "$device" queue/nr_requests 128
    losetup --detach "$device"
  done
  for n in 1 2 3; do umount --lazy "$root/fuse$n"; done
  wait
  rm -rf --one-file-system "$root"
}

create() {
  mkdir "$root/$1" "$root/fuse$1"
  truncate --size 16G "$root/image$1"
  mkfs.ext4 -q -E assume_storage_prezeroed=1 "$root/image$1"
  echo "$bits" >"$root/rate$1"
  nbdfuse -P "$root/pid$1" "$root/fuse$1/disk" --command nbdkit -s --filter=rate --filter=delay --filter=fua \
    file "$root/image$1" rate="$bits" rate-file="$root/rate$1" wdelay="${delay}ms" fuamode=discard >&2 &
  for _ in $(seq 100); do [ -s "$root/pid$1" ] && break || sleep 0.1; done
  device=$(losetup --find --show --direct-io=on "$root/fuse$1/disk")
  devices+=("$device")
  # A full queue then takes about 100 ms at 20 MB/s, as it does on a cloud's volume.
  set_device "$device" queue/max_sectors_kb 128
  set_device "$device" queue/nr_requests "${QUEUE:-16}"
  if [ "${DIRTY_MB:-0}" != 0 ]; then
    set_device "$device" bdi/strict_limit 1
    set_device "$device" bdi/max_bytes $((DIRTY_MB * 1000000))
  fi
  mount "$device" "$root/$1"
  if [ "${OVERLAY:-}" = true ]; then
    mkdir "$root/$1"/{lower,upper,work}
    mount -t overlay overlay -o "lowerdir=$root/$1/lower,upperdir=$root/$1/upper,workdir=$root/$1/work" "$root/$1"
  fi
}

trap remove EXIT
set -e
ip link set lo up
for n in 1 2 3; do create $n; done
"$@"
