#!/bin/bash
# examples.sh PAGE FOLDER: runs the shell examples of a page of the clone $CLONE in their order, as a reader types them.
# These are the lines of its `sh` blocks, and the lines that begin with `$ `. npm's scripts run in the clone, and all
# other commands in FOLDER. A comment `# prints TEXT` is checked. The examples use the default ports, so run this script
# in a network namespace of its own.
set -emo pipefail
page=$CLONE/$1 folder=$2
log=$(mktemp)
server=''
stop_server() {
  [ -z "$server" ] || { kill -- "-$server" && wait "$server"; } || true
  server=''
  while (: </dev/tcp/127.0.0.1/9092) 2>/dev/null; do sleep 0.1; done
}
trap 'stop_server; rm "$log"' EXIT

# A broker keeps running, as in another terminal, until an example starts the next one.
serve() {
  stop_server
  : >"$log"
  bash -c "$1" >"$log" 2>&1 &
  server=$!
  until grep -q '^bootstrap: ' "$log"; do kill -0 $server && sleep 0.1 || { cat "$log" && return 1; }; done
}

mapfile -t lines < <(awk '/^```/ { inside = $0 == "```sh"; next } sub(/^\$ /, "") || (inside && /^[^#]/)' "$page")
[ ${#lines[@]} != 0 ]
for line in "${lines[@]}"; do
  echo "\$ $line"
  cd "$folder"
  case $line in
    # run.sh has made the release of this clone, and CI runs all tests in a step of its own.
    'npm run release'*) ;;
    'npm test'*) [ -z "${ALL_EXAMPLES:-}" ] || (cd "$CLONE" && npm test -- test/docs.test.ts) ;;
    'npx odradek chaos'*) [ -z "${ALL_EXAMPLES:-}" ] || eval "$line" ;;
    'npx odradek run'*) stop_server && eval "$line" ;;
    'npm start'*) cd "$CLONE" && serve "$line" ;;
    'npx odradek --'* | 'npx odradek start'*) serve "$line" ;;
    *'# prints '*) eval "$line" | tee /dev/stderr | grep -F -- "${line#*# prints }" >/dev/null ;;
    *) eval "${line//CLONE/$CLONE}" ;;
  esac
done
