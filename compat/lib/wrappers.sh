# Shared by the suites of the packages for other languages, and of the single executable. Needs $repository and checks.sh.
source "$(dirname "${BASH_SOURCE[0]}")/online.sh"

project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
# Brokers keep their data here, and delete it when they stop.
data=$project/data
mkdir "$data"
version=$(node -p "require('$repository/package.json').version")

# build_executable [TARGET]: prints the path of the executable, which has its jar beside it. It builds both files unless
# they are newer than the program. The lock makes a suite wait for the build of another suite.
build_executable() {
  local target=${1:-$(node -p "process.platform.replace('darwin', 'macos') + '-' + process.arch")}
  local file=$repository/dist/release/odradek-$version-$target
  locked "$repository/dist" renew_executable "$target" "$file" && echo "$file"
}

renew_executable() {
  cd "$repository" || return
  [ -e "$2.jar" ] && [ -z "$(find dist/program/{main.cjs,version.txt} bin src/entry/executable scripts -newer "$2.jar")" ] ||
    online node scripts/executable/main.js "$1" --jar >&2
}

# recipe PAGE FILE: writes the code block of a page that begins with the name of the file.
recipe() {
  awk -v file="${2##*/}" '/^```/ { inside = 0 } /^(#|\/\/) / && $2 == file { inside = 1 } inside' "$repository/docs/$1" >"$2"
  [ -s "$2" ]
}

# fails_with TEXT COMMAND...: succeeds if the command fails and its output contains TEXT.
fails_with() {
  local output
  output=$("${@:2}" 2>&1) && echo 'it has succeeded' && return 1
  grep -F -- "$1" <<<"$output" || { echo "$output" && false; }
}

nothing_is_left() {
  pgrep -af "$project/.*--owned"
  [ $? = 1 ] && ! ls "$data" | grep odradek
}

# Waits until the broker of a killed test has noticed that, and has deleted its data.
soon_nothing_is_left() {
  for _ in {1..300}; do nothing_is_left >/dev/null && return || sleep 0.1; done
  nothing_is_left
}

# tidily COMMAND...: runs a command that must leave no broker and no data.
tidily() { TMPDIR=$data timeout 600 "$@" && nothing_is_left; }

# Prints a folder for the PATH that has the programs of the system, but no Node.
path_without_node() {
  local program
  mkdir -p "$project/no-node"
  for program in sh bash env uname dirname basename readlink ls expr tr sed cat which java mvn go gcc cc as ld; do
    ! command -v "$program" >/dev/null || ln -sf "$(type -P "$program")" "$project/no-node/$program"
  done
  echo "$project/no-node"
}
