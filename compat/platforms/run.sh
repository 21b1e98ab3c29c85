#!/bin/bash
# Runs the build on what stands in for other platforms. Needs Debian, and root for all parts but `renames`.
#   compat/platforms/run.sh            the quick parts: renames and case
#   compat/platforms/run.sh all        also wine, which takes minutes
#   compat/platforms/run.sh PART...    a part such as test/log runs those tests under wine
set -uo pipefail
repository=$(cd "$(dirname "$0")/../.." && pwd)
here=$repository/compat/platforms
source "$repository/compat/lib/checks.sh"
home=$(mktemp -d)
trap 'rm -rf --one-file-system "$home"' EXIT
export npm_config_audit=false npm_config_fund=false npm_config_loglevel=error

# Runs the rounds with Windows's rule that open files cannot be renamed. Wine does not enforce that rule.
part_renames() { timeout 200 node -r "$here/windows-renames.cjs" "$here/rounds.mjs" "$repository"; }

# Runs the rounds on a disk that ignores case, as the disks of macOS and Windows do.
part_case() {
  apt_install exfat-fuse exfatprogs && truncate -s 300M "$home/disk" && mkfs.exfat "$home/disk" && mkdir "$home/exfat" || return
  local device status
  device=$(losetup -f --show "$home/disk") || return
  mount.exfat-fuse "$device" "$home/exfat" && timeout 200 node "$here/rounds.mjs" "$repository" "$home/exfat/data"
  status=$?
  umount "$home/exfat"
  losetup -d "$device"
  return $status
}

# Runs Node for Windows under wine. The native packages are missing, so the lock and the checksums use their fallbacks.
under_wine() {
  apt_install wine wine64 && conda node-windows --platform win-64 nodejs=22 || return
  export WINEPREFIX=$home/wine WINEDEBUG=-all WINEDLLOVERRIDES=mscoree,mshtml=
  [ -d "$WINEPREFIX" ] || { wine winecfg -v win10 && wineserver -w; } || return
  # The output goes to a file, because Node under wine cannot write to a Unix pipe.
  timeout 900 wine "$tools/node-windows/node.exe" "$@" >"$home/wine.log" 2>&1 </dev/null
  local status=$?
  wineserver -w
  cat "$home/wine.log"
  return $status
}

part_wine() { under_wine "Z:$here/rounds.mjs" "Z:$repository"; }

# Runs the tests of one folder or file in test/ under wine. A long test runs only if its own file is named.
tests_under_wine() {
  cd "$repository" || return
  find "$1" -name '*.test.ts' \( ! -name '*.long.test.ts' -o -path "$1" \) | sort |
    sed "s#\(.*\)ts\$#import './\1js'#" >dist/under-wine.js
  TAP_TIMEOUT=900 under_wine -r "Z:$here/wine-sockets.cjs" dist/under-wine.js >"$home/tests.log"
  local status=$?
  grep -aE -A 20 '^ *not ok' "$home/tests.log" || tail -n 5 "$home/tests.log"
  return $status
}

parts=("$@")
[ $# != 0 ] || parts=(renames case)
[ "${1:-}" != all ] || parts=(renames case wine)
for part in "${parts[@]}"; do
  if [ "$part" != renames ] && [ "$(id -u)" != 0 ]; then
    skip "$part" 'needs root'
  elif [[ $part =~ ^(wine|test/.*)$ ]] && ! has_conda; then
    skip "$part" "$without_conda"
  elif [[ $part = test/* ]]; then
    check "$part" tests_under_wine "$part"
  else
    check "$part" "part_$part"
  fi
done
totals
