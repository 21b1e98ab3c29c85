# Runs the steps of .ci/run, and prints their totals.
log=$(mktemp -d)
trap 'rm -rf "$log"' EXIT
cores=$(nproc)
# Most steps wait for a part of their time, so the cores stay busy only with more steps than cores.
places=${PLACES:-$((cores + 2))}
queued=()
# The latest output of each step stays in this folder, and its latest result in the table `times`.
kept=.ci-last
mkdir -p $kept && touch $kept/times
# The names of all steps, and the groups whose programs this run needs.
known='npm-ci build install check lz4 test test-tap'
needed=$groups

repeated=
if [[ "$named " == *" --failed "* ]]; then
  named=${named/ --failed/}
  repeated=$(awk '$5 == "FAILED" { printf " %s", $4 }' $kept/times)
  [ -n "$groups$named$repeated" ] || { echo "No step has failed in its latest run." && exit 0; }
fi

# wants GROUP NAME: succeeds if this step is to run.
wants() { has "$1" || [[ "$named$repeated " == *" $2 "* ]]; }

# Exits if an argument is neither a group nor a step.
check_names() {
  local name
  for name in $named; do
    [[ " $known " == *" $name "* ]] && continue
    printf 'There is no group or step %s.\nGroups: %s\nSteps: %s\n' "$name" "$all_groups" "$known" >&2
    exit 2
  done
  for name in $repeated; do
    [[ " $known " == *" $name "* ]] || echo "$name is no fixed step, and is not repeated; see $kept/$name.log." >&2
  done
}

# keep NAME ROW: replaces the step's output and its row of the table.
keep() {
  cp "$log/$1" "$kept/$1.log"
  { awk -v name="$1" '$4 != name' $kept/times && echo "$2"; } | sort -k3,3nr -o $kept/times
}

say() { printf '\n=== [%4ds] %s\n' "$SECONDS" "$*"; }

# step NAME SECONDS COMMAND...: runs a command with a time limit. Prints its output and its cost when it has ended, keeps
# both for the totals, and notes a failure.
step() {
  local name=$1 seconds=$2 from=$SECONDS row TIMEFORMAT='%0U + %0S'
  shift 2
  # The console searches on a thread at nice 10, which other steps at the usual priority would starve.
  { time env ${SENT_VERSIONS:+"ODRADEK_SENT_VERSIONS=$SENT_VERSIONS/$name"} \
    nice -n 10 timeout --kill-after=10 "$seconds" "$@" >"$log/$name" 2>&1 </dev/null; } 2>"$log/cpu-$name"
  local status=$? took=$((SECONDS - from)) cpu=$(($(tail -1 "$log/cpu-$name")))
  [ "$status" = 124 ] && echo "not ok - $name: not finished after $seconds s" >>"$log/$name"
  printf -v row '%6d %6d %6d  %s' "$from" "$took" "$cpu" "$name"
  [ "$status" = 0 ] || { echo "$name" >>"$log/failed" && row+=' FAILED'; }
  echo "$row" >>"$log/times"
  { flock 9 && keep "$name" "$row"; say "$name, $took s, $cpu s of CPU" && cat "$log/$name"; } 9>"$log/printing"
  return "$status"
}

# queue GROUP NAME COMMAND...: adds a step to the queue, if it is to run. It takes one place, and at most $limit seconds.
queue() {
  known+=" $2"
  wants "$1" "$2" || return 0
  needed+=" $1"
  queued+=("${width:-1} step $(printf '%q ' "$2" "${limit:-3600}" "${@:3}")")
}

# wide COMMAND...: gives the step that the command queues all places but one, since it runs a process for each core.
wide() { width=$((places > cores ? places - 1 : places)) "$@"; }

# Runs the queue. Whenever a step ends, the first steps that fit into the free places start.
run_queue() {
  local free=$places at width
  # Each step writes its width to this pipe when it has ended.
  mkfifo "$log/ended" && exec 8<>"$log/ended" || exit 1
  while :; do
    for at in "${!queued[@]}"; do
      width=${queued[at]%% *}
      ((width <= free)) || continue
      { (eval "${queued[at]#* }") 8>&-; echo "$width" >&8; } &
      free=$((free - width))
      unset 'queued[at]'
    done
    ((free < places)) || return 0
    read -ru 8 width
    free=$((free + width))
  done
}

# Waits for the running steps, prints the cost, the totals and the failed seeds of all steps, and exits.
finish() {
  wait
  say "seconds"
  printf '%6s %6s %6s\n' start took CPU
  sort -n "$log/times" | awk '{ print; cpu += $3 } END { printf "%20d  all steps\n", cpu }'
  say "totals"
  for file in "$log"/compat-* "$log"/soak-* "$log"/test* "$log"/sim*; do
    [ -f "$file" ] || continue
    echo "--- $(basename "$file")"
    grep -aE '^not ok|^NOT OK|^# \{ (total|pass|fail|skip)|^# (pass|fail|skip)|passed, [0-9]+ failed|seeds, [0-9]+ violations|VIOLATION|^step by step|^(Asserts|Suites|# time)' "$file" | tail -20
  done
  if [ -e "$log/failed" ]; then
    echo "FAILED after $SECONDS s: $(xargs <"$log/failed")"
    echo "Repeat them with .ci/run --failed; their output is in $kept."
    exit 1
  fi
  echo "all passed in $SECONDS s"
  exit 0
}
