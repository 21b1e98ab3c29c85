#!/bin/bash
# Installs the wheel into a fresh virtualenv and uses it there, with the Node on the PATH and with the Node of the
# extra. Also runs the example of docs/python.md.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
repository=$(cd "$here/../../.." && pwd)
source "$repository/compat/lib/checks.sh"
source "$repository/compat/lib/wrappers.sh"
venv=$project/venv/bin
export PIP_DISABLE_PIP_VERSION_CHECK=1 PYTHONDONTWRITEBYTECODE=1 RUFF_NO_CACHE=true

install_wheel() {
  (cd "$repository" && node -e 'import("./scripts/wheel.js").then((m) => m.buildWheel(process.argv[1]))' "$project") &&
    python3 -m venv venv && "$venv/pip" install -q --no-compile ./*.whl -r "$here/requirements.txt"
}

ruff() { (cd "$repository" && "$venv/ruff" "$@" --config python/ruff.toml python/odradek compat/packages/pip compat/features/languages/python/*.py); }

ends_with_python() {
  TMPDIR=$data "$venv/python" -c 'import odradek, os; broker = odradek.start_broker(); os.kill(os.getpid(), 9)'
  [ $? = 137 ] && soon_nothing_is_left
}

reports_a_failure() {
  printf 'def test_it(odradek_broker):\n    odradek_broker.produce("orders", ["<a lamp>"])\n    odradek_broker.wait_for_group("billing", timeout=0)\n' >test_fails.py
  "$venv/pytest" -q -W error --junitxml=fails.xml test_fails.py >fails.txt
  grep 'orders-0 offset 0 .*<a lamp>' fails.txt && grep 'orders-0 offset 0 .*&lt;a lamp' fails.xml &&
    grep '^test_fails.py:3: WaitTimeout' fails.txt
}

# Python and pytest write bytecode here, as they do for users.
uninstalls_whole() {
  local packages
  packages=$(echo "$project"/venv/lib/python*/site-packages)
  ls "$XDG_CACHE_HOME"/odradek/*/program-broker-*.cache &&
    env -u PYTHONDONTWRITEBYTECODE "$venv/pytest" -q --collect-only test_orders.py &&
    "$venv/pip" uninstall -qy odradek && ! find "$packages" -ipath "$packages/odradek*" | grep . &&
    fails_with ModuleNotFoundError "$venv/python" -c 'import odradek'
}

check_python() {
  check 'the wheel is built and installed' install_wheel || return
  local -x XDG_CACHE_HOME=$project/cache
  check 'ruff check' ruff check
  check 'ruff format' ruff format --diff
  cp "$here/test_wheel.py" .
  check 'pytest: controls, codecs and failed starts' tidily "$venv/pytest" -q -W error test_wheel.py
  check 'a failed test shows its own line and what the broker saw, also in the JUnit file' reports_a_failure
  check 'the broker ends when Python is killed' ends_with_python

  mkdir old && printf '#!/bin/sh\necho v18.20.4\n' >old/node && chmod +x old/node
  check 'without Node, the error names the extra' fails_with 'odradek[node]' env PATH="$venv" odradek --version
  check 'an old Node is named' fails_with 'old/node is 18.20.4' env PATH="$venv:$project/old" odradek --version
  check 'the extra is installed' "$venv/pip" install -q --no-compile "$(echo ./*.whl)[node]" || return
  check 'the extra replaces an old Node' env PATH="$venv:$project/old" odradek --version
  recipe python.md test_orders.py
  check 'the Python recipe, without Node on the PATH' tidily env PATH="$venv" pytest -q -W error test_orders.py
  check 'pip uninstall leaves no file' uninstalls_whole
}

cd "$project" || exit 1
check_python
totals
