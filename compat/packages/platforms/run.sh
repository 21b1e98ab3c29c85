#!/bin/bash
# Runs the build on what stands in for other platforms. Needs Debian, and root for all parts but `renames`.
#   compat/packages/platforms/run.sh            the quick parts: renames and case
#   compat/packages/platforms/run.sh all        also wine, which takes minutes
#   compat/packages/platforms/run.sh PART...    `test` runs all quick tests under wine, and test/log those of a folder or file
set -uo pipefail
repository=$(cd "$(dirname "$0")/../../.." && pwd)
here=$repository/compat/packages/platforms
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

# Installs the native packages that `npm ci` chooses on Windows, outside the repository, and names them in NODE_PATH.
install_native_packages() {
  local packages folder
  packages=$(node -p "Object.entries(require('$repository/package-lock.json').packages)
    .filter(([path]) => path.endsWith('-win32-x64-msvc'))
    .map(([path, { version }]) => path.split('node_modules/').at(-1) + '@' + version).join(' ')") || return
  folder=$tools/windows-packages-$(cksum <<<"$packages" | cut -d' ' -f1)
  export NODE_PATH=Z:$folder/node_modules
  [ -f "$folder/installed" ] ||
    { mkdir -p "$folder" && npm install --prefix "$folder" --force --ignore-scripts $packages && touch "$folder/installed"; }
}

create_windows() {
  wine winecfg -v win10 && wineserver -w || return
  # The native packages take random bytes from this library, which wine 8 lacks.
  printf 'EXPORTS\nProcessPrng=advapi32.SystemFunction036\n' >"$home/random.def"
  ld -m i386pep --shared -e 0 -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll" "$home/random.def"
}

# Runs a command that starts ./node-under-wine.
with_wine() {
  apt_install wine wine64 binutils && conda node-windows-26 --platform win-64 nodejs=26 && install_native_packages || return
  export WINEPREFIX=$home/wine WINEDEBUG=-all WINEDLLOVERRIDES=mscoree,mshtml= NODE_EXE=$tools/node-windows-26/node.exe
  [ -d "$WINEPREFIX" ] || create_windows || return
  "$@"
  local status=$?
  wineserver -k
  return $status
}

part_wine() { with_wine timeout 900 "$here/node-under-wine" "Z:$here/rounds.mjs" "Z:$repository"; }

# Wine keeps each descriptor of a locked file until the lock is released, and has 20,000 for all processes. A test
# file's own broker runs until its process ends, so a process must not get too many files.
in_batches() {
  if [ -f "$1" ]; then node scripts/test.js "$1"
  else find "$1" -name '*.test.ts' ! -name '*.long.test.ts' | sort | grep . | xargs -r -n 100 node scripts/test.js; fi
}

# Tests take several times as long under wine, so their processes get an hour.
tests_under_wine() {
  (cd "$repository" && TAP_TIMEOUT=${TAP_TIMEOUT:-3600} TEST_NODE=$here/node-under-wine with_wine in_batches "$1")
}

parts=("$@")
[ $# != 0 ] || parts=(renames case)
[ "${1:-}" != all ] || parts=(renames case wine)
for part in "${parts[@]}"; do
  if [ "$part" != renames ] && [ "$(id -u)" != 0 ]; then
    skip "$part" 'needs root'
  elif [[ $part =~ ^(wine|test|test/.*)$ ]] && ! has_conda; then
    skip "$part" "$without_conda"
  elif [[ $part = test || $part = test/* ]]; then
    tests_under_wine "$part" >"$home/tests.log" 2>&1
    check "$part" test $? = 0
    grep -av '^ok ' "$home/tests.log"
  else
    check "$part" "part_$part"
  fi
done
totals
