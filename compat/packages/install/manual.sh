# The checks of run.sh that follow the manual: its shell examples, and its installs for each language.

# block PAGE LANGUAGE: prints the first code block of a page in that language.
block() { awk -v start="\`\`\`$2" 'inside && /^```/ { exit } inside; $0 == start { inside = 1 }' "$repository/$1"; }
# follow PAGE: runs the install commands of a page.
follow() { bash -ec "$(block "$1" sh | sed "s|CLONE|$clone|g")"; }

# offline COMMAND...: runs a command where the default ports are free. npm installs from the cache that an earlier install has filled.
offline() {
  env -u NODE_EXTRA_CA_CERTS npm_config_offline=true timeout 600 unshare --map-root-user --net sh -c 'ip link set lo up && exec "$@"' - "$@"
}
# examples PAGE...: runs the examples of these pages of the clone in the current project.
examples() { CLONE=$clone offline node "$repository/compat/packages/install/transcript.js" "${@/#/$clone/}"; }

# Each page with the heading at which its opening ends.
openings=(
  'cluster.md#What an acknowledged record survives' 'configuration.md#Where settings come from'
  'record-formats.md#Stating formats' 'schema-registry.md#In a test' 'test-api.md#Fixtures'
)

# empty_project NAME: enters a project as `npm init` makes it.
empty_project() { new_project "$1" && rm package.json && npm init -y >/dev/null || exit 1; }

# first_pages NAME: follows the pages that a newcomer reads. README gets a project of its own, which tests its install.
first_pages() {
  empty_project "$1-readme" && npm cache add kafkajs || exit 1
  npm pkg set scripts.test='echo order | odradek produce tested && odradek consume tested --exit | grep order'
  check "Node $(node --version): README" examples README.md
  empty_project "$1"
  check "Node $(node --version): Getting started and Troubleshooting" examples docs/{getting-started,troubleshooting}.md
}

# elsewhere NAME COMMAND: runs a command in a checkout of a project that no longer exists, as a colleague or CI does.
elsewhere() {
  mkdir -p "$home/ci" && mv "$home/$1" "$home/ci" && cd "$home/ci/$1" && rm -rf node_modules && timeout 600 bash -ec "$2"
}

set_up_by_the_manual() {
  if unshare --map-root-user --net ip link set lo up 2>/dev/null; then
    first_pages node
    check 'the experiments on replication' examples examples/replication/README.md
    for page in "${openings[@]}"; do check "the opening of docs/${page%#*}" examples "docs/$page"; done
  else
    skip 'the examples' 'needs the right to create a network namespace, and ip'
    new_project node
    check 'Node: set up as Getting started says' bash -ec "$(grep -E '^(mkdir|npm install) .*third_party' "$clone/docs/getting-started.md" | sed "s|CLONE|$clone|")"
  fi
  mkdir "$home"/{go,python} && cd "$home/go" && block docs/go.md go >orders_test.go || exit 1
  check 'Go: set up as its page says' eval 'go mod init shop && follow docs/go.md'
  if [ -n "$ALL_EXAMPLES" ]; then
    cd "$home/python" && check 'Python: set up as its page says' eval 'python3 -m venv ../venv && . ../venv/bin/activate && follow docs/python.md'
  fi
}

test_without_the_clone() {
  cd "$home" && rm -rf "$clone"
  # npm could also take the package from its cache, so the check looks for the file that package.json names.
  check 'Node: a checkout passes its test after the clone is gone' elsewhere node \
    'test -f "$(npm pkg get devDependencies.odradek | sed "s/file://" | xargs)"; npm ci --prefer-offline; node --test import.mjs'
  check 'Go: a checkout passes its test after the clone is gone' elsewhere go \
    "unset ODRADEK_BIN; export CGO_ENABLED=0; $(grep ' go test ' "$repository/docs/go.md") | tee /dev/stderr | grep '^ok.*shop'"
  [ -z "$ALL_EXAMPLES" ] || check 'Python: a checkout starts a broker after the clone is gone' elsewhere python \
    'python3 -m venv venv; venv/bin/pip install -r requirements-dev.txt; venv/bin/python -c "import odradek; odradek.start_broker().stop()"'
}
