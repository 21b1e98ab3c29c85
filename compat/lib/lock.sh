# locked FOLDER COMMAND...: runs a program or a function while no other suite does so for that folder. .ci/run runs
# suites side by side. Without flock, as on macOS, it takes no lock.
locked() (
  mkdir -p "$1" && exec 9<"$1" || exit
  ! command -v flock >/dev/null || flock 9
  "${@:2}" 9<&-
)
