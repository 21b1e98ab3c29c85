# Runs the steps of .ci/run, and prints their totals.
log=$(mktemp -d)
trap 'rm -rf "$log"' EXIT
missing=()

say() { printf '\n=== [%4ds] %s\n' "$SECONDS" "$*"; }

# needs PROGRAM PACKAGE...: notes the packages of Debian for install_missing, unless the program is there.
needs() { command -v "$1" >/dev/null || missing+=("${@:2}"); }

install_missing() {
  [ ${#missing[@]} -gt 0 ] || return 0
  local sudo=$([ "$(id -u)" = 0 ] || echo sudo)
  $sudo apt-get update -qq && $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "${missing[@]}"
}

# step NAME SECONDS COMMAND...: runs a command with a time limit. Prints its output when it has ended, keeps the output
# for the totals, and notes a failure.
step() {
  local name=$1 seconds=$2 from=$SECONDS
  shift 2
  env ${SENT_VERSIONS:+"ODRADEK_SENT_VERSIONS=$SENT_VERSIONS/$name"} \
    timeout --kill-after=10 "$seconds" "$@" >"$log/$name" 2>&1 </dev/null
  local status=$?
  [ "$status" = 124 ] && echo "not ok - $name: not finished after $seconds s" >>"$log/$name"
  [ "$status" = 0 ] || echo "$name" >>"$log/failed"
  { flock 9 && say "$name, $((SECONDS - from)) s" && cat "$log/$name"; } 9>"$log/printing"
  return "$status"
}

# Prints the totals and the failed seeds of all steps, and exits.
finish() {
  say "totals"
  for file in "$log"/compat-* "$log"/soak-* "$log"/test* "$log"/sim*; do
    [ -f "$file" ] || continue
    echo "--- $(basename "$file")"
    grep -aE '^not ok|^# \{ (total|pass|fail|skip)|^# (pass|fail|skip)|passed, [0-9]+ failed|seeds, [0-9]+ violations|VIOLATION|^step by step|^(Asserts|Suites|# time)' "$file" | tail -20
  done
  if [ -e "$log/failed" ]; then
    echo "FAILED after $SECONDS s: $(xargs <"$log/failed")"
    exit 1
  fi
  echo "all passed in $SECONDS s"
  exit 0
}
