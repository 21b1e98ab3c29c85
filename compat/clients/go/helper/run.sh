#!/bin/bash
# Tests the package in go/ with the single executable and franz-go.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
repository=$(cd "$here/../../../.." && pwd)
source "$repository/compat/lib/checks.sh"
source "$repository/compat/lib/wrappers.sh"

is_tidy() { (cd "$repository/go" && go vet ./... && ! gofmt -l . "$here" "$here/../../../features/languages/go" | grep . && cd "$here/.." && go vet ./...); }

ends_with_the_test() {
  TMPDIR=$data KILL_THE_TEST=1 ./helper.test -test.run TestKilled
  [ $? = 137 ] && soon_nothing_is_left
}

cd "$project" || exit 1
check 'go vet and gofmt' is_tidy
check 'the executable is built' build_executable || exit 1
mkdir bin && cp "$(build_executable)" bin/odradek
check 'the tests compile with -race' go -C "$here" test -race -c -o "$project/helper.test" || exit 1
export ODRADEK_BIN=$project/bin/odradek XDG_CACHE_HOME=$project/cache DUMP=$repository/test/fixtures/dump-format-1
check 'parallel tests with -race, without Node' tidily env PATH= ./helper.test -test.parallel 4
check 'the executable is found on the PATH' tidily env ODRADEK_BIN= PATH="$project/bin" ./helper.test -test.run TestLoad
check 'a missing executable is explained' fails_with 'npm run executable' env ODRADEK_BIN= PATH= ./helper.test -test.run TestLoad
check 'a killed test leaves no process and no directory' ends_with_the_test
totals
