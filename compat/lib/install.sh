# Installs the pinned packages of the current folder, if not yet done. Only lz4 needs a compiler; without one the
# scenarios that use it are reported as skipped.
source "$(dirname "${BASH_SOURCE[0]}")/lock.sh"
source "$(dirname "${BASH_SOURCE[0]}")/online.sh"

install_packages() {
  [ ! -d node_modules ] || [ package-lock.json -nt node_modules/.package-lock.json ] || return 0
  npm ci --ignore-scripts --no-audit --no-fund --loglevel=error || return
  [ ! -d node_modules/lz4 ] || compile_lz4
}

# The repository has the same package, which .ci/run has compiled for the quick tests. As published, it has binaries for macOS.
compile_lz4() {
  local own=../../../node_modules/lz4
  if cmp -s {$own,node_modules/lz4}/package.json && node -e "require('$own')" 2>/dev/null; then
    cp -R $own/build node_modules/lz4
  elif command -v cc >/dev/null && command -v make >/dev/null; then
    npm rebuild lz4 --loglevel=error || echo "# the package lz4 could not be compiled"
  fi
}

online locked . install_packages
