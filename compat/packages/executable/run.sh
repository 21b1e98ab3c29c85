#!/bin/bash
# Builds the single executable, and runs it with an empty PATH and a home that cannot be written. Needs kcat. As root it
# runs the executable as another user, and also checks a cache that may not execute files.
#   compat/packages/executable/run.sh         the file for this machine
#   compat/packages/executable/run.sh wine    the file for Windows under wine; needs Debian and root
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
repository=$(cd "$here/../../.." && pwd)
source "$repository/compat/lib/checks.sh"
source "$repository/compat/lib/wrappers.sh"

kernelbase=/usr/lib/x86_64-linux-gnu/wine/x86_64-windows/kernelbase.dll

prepare_wine() {
  apt_install wine wine64 binutils && wine winecfg -v win10 && wineserver -w || return
  # The native packages need this library of Windows, which wine 8 lacks.
  printf 'EXPORTS\nProcessPrng=advapi32.SystemFunction036\n' >"$project/random.def"
  ld -m i386pep --shared -e 0 -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll" "$project/random.def"
  # Node reserves memory with placeholders, which wine 8 offers but does not implement. If one of their functions is
  # missing, Node uses its method for older versions of Windows. So the tests get a copy with that function renamed.
  LC_ALL=C sed 's/UnmapViewOfFile2/UnmapViewOfFile3/g' "$kernelbase" >"$project/kernelbase.dll"
}

if [ "${1:-}" = wine ]; then
  export WINEPREFIX=$project/wine WINEDEBUG=-all WINEDLLOVERRIDES=mscoree,mshtml=
  check 'the executable for Windows is built' build_executable windows-x64 && check 'wine is ready' prepare_wine || exit 1
  cp "$(build_executable windows-x64).exe" "$WINEPREFIX/drive_c/odradek.exe"
  EXECUTABLE=$WINEPREFIX/drive_c/odradek.exe PROJECT=$project unshare -m sh -c 'mount --bind "$0" "$1" && shift && exec "$@"' \
    "$project/kernelbase.dll" "$kernelbase" node --test --test-reporter=tap "$here/features.mjs"
  status=$?
  wineserver -k
  exit $status
fi

check 'the executable is built' build_executable || exit 1
chmod 755 "$project" && cp "$(build_executable)" "$project/odradek"
export EXECUTABLE=$project/odradek PROJECT=$project
node --test --test-reporter=tap --test-concurrency=1 "$here/features.mjs" "$here/cache.mjs" && node "$here/second-start.mjs"
