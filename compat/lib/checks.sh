# Shared by the suites that are shell scripts.
source "$(dirname "${BASH_SOURCE[0]}")/lock.sh"

# Downloaded programs are kept in this directory between runs.
tools=${ODRADEK_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/odradek}
passed=0 failed=0 skipped=0

# check WHAT COMMAND...: runs a program or a function, and prints its output if it fails.
check() {
  local what=$1 output
  shift
  if output=$("$@" 2>&1 </dev/null); then
    passed=$((passed + 1)) && echo "ok - $what"
  else
    failed=$((failed + 1)) && printf 'not ok - %s\n%s\n' "$what" "$output"
    return 1
  fi
}

# skip WHAT REASON: reports a check as skipped.
skip() { skipped=$((skipped + 1)) && echo "ok - $1 # SKIP $2"; }

# apt_install PACKAGE...: installs Debian's packages, unless all are installed.
apt_install() {
  dpkg -s "$@" >/dev/null 2>&1 ||
    DEBIAN_FRONTEND=noninteractive apt_get install -y -qq --no-install-recommends "$@"
}

# apt_get ARGUMENTS...: runs apt-get with current lists of packages. A second apt-get would fail rather than wait.
apt_get() { locked /var/lib/apt sh -c 'apt-get update -qq && apt-get "$@"' - "$@"; }

# conda FOLDER ARGUMENTS...: installs programs of conda-forge into $tools/FOLDER, once.
conda() { [ -f "$tools/$1/installed" ] || locked "$tools" create_conda "$@"; }
create_conda() {
  local folder=$tools/$1
  shift
  [ -f "$folder/installed" ] || { rm -rf "$folder" && micromamba create -qy -p "$folder" -c conda-forge "$@" && touch "$folder/installed"; }
}
has_conda() { command -v micromamba >/dev/null; }
without_conda='needs micromamba: https://mamba.readthedocs.io'

totals() {
  echo "$passed passed, $failed failed, $skipped skipped"
  [ "$failed" = 0 ]
}
