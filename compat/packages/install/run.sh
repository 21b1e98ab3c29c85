#!/bin/bash
# Makes a release of the last commit, installs it into empty projects, and uses it there. Needs git, Node, npm, Go,
# Python and Maven, but no compiler. With micromamba it also tries Bun, Deno and the oldest Node, and lints the workflows.
#   compat/packages/install/run.sh        the tarball with every package manager; the release branch with npm
#   compat/packages/install/run.sh all    also the release branch with the other managers, Python, the slow examples, `main` and `update`
#   compat/packages/install/run.sh npm    leaves out the other package managers and runtimes, and the workflows
#   compat/packages/install/run.sh main   only the tarball and main with npm, which builds main as it installs it
#   compat/packages/install/run.sh manual only the examples and installs of the manual, but all of them
#   compat/packages/install/run.sh update only the builds of two commits in turn, with npm, npx, pip and Maven, and a prerelease
set -uo pipefail
repository=$(cd "$(dirname "$0")/../../.." && pwd)
source "$repository/compat/lib/checks.sh"
source "$repository/compat/packages/install/manual.sh"
source "$repository/compat/packages/install/update.sh"
case ${1:-} in all | manual) export ALL_EXAMPLES=true ;; *) export ALL_EXAMPLES= ;; esac
home=$(mktemp -d)
trap 'rm -rf "$home"' EXIT
# Makes an installation that needs a compiler fail.
export CC=false CXX=false npm_config_audit=false npm_config_fund=false npm_config_loglevel=error npm_config_update_notifier=false
export DENO_NO_UPDATE_CHECK=1 DO_NOT_TRACK=1
unset npm_config_ignore_scripts
# The release names the repository, as it does in a workflow.
export GITHUB_SERVER_URL=https://localhost GITHUB_REPOSITORY=example/odradek
clone=$home/odradek.git

# timed NAME COMMAND...: stores the CPU seconds of a command.
timed() {
  local file=$home/$1.cpu TIMEFORMAT='%U %S'
  shift
  { time timeout 300 "$@" 2>&1; } 2>"$file"
}
cpu() { awk '{ print $1 + $2 }' "$home/$1.cpu"; }

# briefly COMMAND...: runs a command that downloads nothing. Node starts sooner without extra certificates.
briefly() { timeout 60 env -u NODE_EXTRA_CA_CERTS "$@"; }

refuses_to_pack() { ! npm pack 2>"$home/pack" && grep 'use npm run release' "$home/pack"; }

has_branch_content() {
  mkdir "$home/tarball" "$home/branch" && tar xzf "$tarball" -C "$home/tarball" --strip-components=1 &&
    git archive release | tar x -C "$home/branch" && diff -r "$home/tarball" "$home/branch"
}

has_no_scripts() {
  local script='["preinstall", "install", "postinstall"].map((name) => `:attr(scripts, [${name}])`).join()'
  [ "$(npm query "$(node -p "$script")")" = '[]' ] && ! grep '"scripts"' node_modules/odradek/package.json
}

# is_small: the installation has at most 16 MB and 25 packages. Run it before the first start stores a compile cache.
is_small() {
  local kibibytes packages
  kibibytes=$(du -sk node_modules | cut -f1) packages=$(npm ls --all --parseable | tail -n +2 | wc -l)
  echo "# the tarball installs $((kibibytes * 1024 / 1000)) kB in $packages packages" | tee "$home/size"
  ((kibibytes * 1024 <= 16000000 && packages <= 25))
}

has_documents() {
  cd node_modules/odradek && test -s LICENSE -a -s docs/flow.png &&
    for name in ajv @bufbuild/protobuf @dagrejs/dagre jose node-forge pako preact @prometheus-io/client re2js yargs; do
      grep "^$name [0-9]" dist/program/THIRD-PARTY-LICENSES.txt || return
    done
}

names_repository() { tar xzOf "$tarball" package/package.json | grep -F '"git+https://localhost/example/odradek.git"'; }

publishes_prerelease() {
  npm pkg set version=9.0.0-rc.1 && npm run release && test -f dist/release/odradek-9.0.0rc1-py3-none-any.whl &&
    compat/packages/install/publish.sh next
}

try_later_builds() {
  update_by_the_manual
  cd "$clone" && check 'a prerelease is published with the tag next' publishes_prerelease
}

new_project() {
  mkdir "$home/$1" && cd "$home/$1" && echo '{ "private": true }' >package.json || exit 1
  cp "$repository"/compat/packages/install/use/* .
}

# install NAME COMMAND...: installs into a new project, and uses the library and the command there.
install() {
  local name=$1
  shift
  new_project "$name"
  check "$name: installs" timed "$name" "$@" || return
  [ "$name" != npm-tarball ] || { check "$name: at most 16 MB and 25 packages" is_small && cat "$home/size"; }
  check "$name: has the docs, and the licences of what is bundled" has_documents
  check "$name: schemas, console and metrics" briefly node features.mjs
  check "$name: codec threads" briefly node threads.mjs
  check "$name: import" briefly node import.mjs
  check "$name: require" briefly node require.cjs
  check "$name: the command" briefly node command.mjs node_modules/.bin/odradek
}

check_types() { check "$1: TypeScript, ES modules and CommonJS" node "$clone/node_modules/typescript/bin/tsc" -p tsconfig.json; }

# Run it after the install of the tarball, whose CPU time it compares.
install_main() {
  install npm-main npm install "git+file://$clone#main"
  check_types npm-main
  echo "# CPU seconds: npm run release $(cpu release), install of its tarball $(cpu npm-tarball), install of main $(cpu npm-main)"
  check 'the tarball takes at most a fifth of the CPU time of main' awk "BEGIN { exit !(5 * $(cpu npm-tarball) <= $(cpu npm-main)) }"
}

# runtime NAME COMMAND...: starts the library and the command with another runtime.
runtime() {
  local name=$1
  shift
  check "$name: library" briefly "$@" import.mjs
  check "$name: command" briefly node command.mjs "$@" node_modules/odradek/bin/odradek.js
}

node_of() { echo "$tools/node-$1/node_modules/node/bin/node"; }
install_node() { [ -x "$(node_of "$1")" ] || npm install --prefix "$tools/node-$1" "node@npm:node-linux-$(node -p process.arch)@$1"; }

# is_refused_on_24 FILE: the output has the sentence, and no stack trace.
is_refused_on_24() {
  ! briefly "$(node_of 24.24.0)" "$1" 2>"$home/refusal" && cat "$home/refusal" &&
    grep 'Odradek needs Node.js 26 or newer' "$home/refusal" && ! grep '^ *at ' "$home/refusal"
}

git clone -q "$repository" "$clone" && cd "$clone" && git checkout -qB main && commit_nothing || exit 1
check 'npm pack in a clone is refused, and names npm run release' refuses_to_pack
mkdir -p dist/release && touch dist/release/odradek-0.0.0{.tgz,-linux-x64,-linux-x64.jar}
check 'npm run release in a fresh clone' timed release npm run release || exit 1
check 'the release keeps an executable and its jar' rm dist/release/odradek-0.0.0-linux-x64{,.jar}
tarball=$(ls "$clone"/dist/release/odradek-*.tgz)
# Bun takes no git+file URL, so git maps this URL to the clone.
url=https://localhost/odradek.git
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.file://$clone.insteadOf GIT_CONFIG_VALUE_0=$url
branch="git+file://$clone#release"
check 'the branch has the content of the tarball' has_branch_content
check 'the tarball names the repository, for the provenance that npm adds' names_repository
check 'a release that has failed halfway can be published again' compat/packages/install/publish.sh latest

if [ "${1:-}" = update ]; then
  try_later_builds
  totals
  exit
fi

if [ "${1:-}" = manual ]; then
  new_project cache && check 'the tarball installs' npm install "$tarball"
  set_up_by_the_manual
  update_by_the_manual
  test_without_the_clone
  totals
  exit
fi

if [ "${1:-}" = main ]; then
  install npm-tarball npm install "$tarball"
  install_main
  totals
  exit
fi

install npm-branch npm install "$branch"
install npm-tarball npm install "$tarball"
check_types npm-tarball
check 'npm-tarball: no package has an install script' has_no_scripts
check 'Node 24 is installed' install_node 24.24.0
for file in node_modules/odradek/bin/odradek.js import.mjs require.cjs; do
  check "Node 24 gets one sentence from ${file##*/}" is_refused_on_24 $file
done

if [ "${1:-}" = npm ]; then
  set_up_by_the_manual
  test_without_the_clone
  totals
  exit
fi

check 'pnpm and yarn are installed' install_managers
declare -A commands=([pnpm]=$managers/node_modules/.bin/pnpm [yarn]=$managers/node_modules/.bin/yarn)
# The registry is passed on explicitly, because yarn and Bun do not read all of npm's configuration files.
registry=$(npm config get registry)
export YARN_REGISTRY=$registry BUN_CONFIG_REGISTRY=$registry
# Bun gets a fresh cache: it keeps a clone for each git URL, and would install from the clone of an earlier run.
export BUN_INSTALL_CACHE_DIR=$home/bun-cache

# Yarn 4 has no node_modules, and keeps packages in zip files (Plug'n'Play). Its command is also named yarn.
[ -d "$managers-4/node_modules" ] || check 'Yarn 4 is installed' npm install --ignore-scripts --prefix "$managers-4" @yarnpkg/cli-dist@4
yarn4() (
  unset YARN_REGISTRY
  host=${registry#*://}
  export YARN_NPM_REGISTRY_SERVER=$registry YARN_UNSAFE_HTTP_WHITELIST=${host%%[:/]*} YARN_GLOBAL_FOLDER=$home/yarn-cache
  YARN_ENABLE_TELEMETRY=0 timeout 300 "$managers-4/node_modules/.bin/yarn" "$@"
)
project=$PWD
new_project yarn-4
if check 'Yarn 4: installs' yarn4 add "odradek@file:$tarball"; then
  check "Yarn 4: uses Plug'n'Play" test -f .pnp.cjs -a ! -e node_modules
  check 'Yarn 4: schemas, console and metrics' yarn4 node features.mjs
  check 'Yarn 4: codec threads' yarn4 node threads.mjs
  check 'Yarn 4: require' yarn4 node require.cjs
  check 'Yarn 4: the command' yarn4 node command.mjs node "$(yarn4 bin odradek)"
  npm pkg set --json dependenciesMeta.odradek.unplugged=false
  check 'Yarn 4: keeps the package in a zip file if asked to' yarn4 install --no-immutable
  check 'Yarn 4: schemas, console and metrics, from the zip file' yarn4 node features.mjs
fi
cd "$project" || exit 1

if has_conda; then
  check 'actionlint is installed' conda actionlint actionlint
  check 'the workflows pass actionlint' "$tools/actionlint/bin/actionlint" "$clone"/.github/workflows/*.yml
  # Those of conda-forge are too old.
  bun=$tools/bun-1.5/node_modules/.bin/bun deno=$tools/deno-2.9/node_modules/.bin/deno
  [ -x "$bun" ] || check 'Bun is installed' npm install --prefix "$tools/bun-1.5" bun@1.5.0
  [ -x "$deno" ] || check 'Deno is installed' npm install --prefix "$tools/deno-2.9" deno@2.9
  check 'Node 26.0 is installed' install_node 26.0.0 && runtime 'Node 26.0' "$(node_of 26.0.0)"
  runtime "Bun $("$bun" --version)" "$bun"
  runtime "$("$deno" -V)" "$deno" run --allow-all
  check 'Bun: TLS' briefly "$bun" tls.mjs
  check 'Deno: TLS' briefly "$deno" run --allow-all tls.mjs
  commands[bun]=$bun
else
  skip 'Bun, Deno, other versions of Node and actionlint' "$without_conda"
fi

for manager in "${!commands[@]}"; do
  install "$manager-tarball" "${commands[$manager]}" add "$tarball"
  [ "$manager" = bun ] && spec="git+$url#release" || spec=$branch
  [ "${1:-}" != all ] || install "$manager-branch" "${commands[$manager]}" add "$spec"
done
[ "${1:-}" != all ] || install_main

set_up_by_the_manual
[ "${1:-}" != all ] || try_later_builds
test_without_the_clone
totals
