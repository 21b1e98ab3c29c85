# Installs the pinned packages of ./requirements.txt into the virtual environment ./target, if not yet done.
source "$(dirname "${BASH_SOURCE[0]}")/lock.sh"

install_venv() {
  [ ! -e target/.complete ] || [ requirements.txt -nt target/.complete ] || return 0
  rm -rf target
  if ! python3 -m venv target; then
    echo "python3 cannot create a virtual environment (Debian: apt-get install python3-venv)" >&2
    return 1
  fi
  target/bin/pip install --quiet --disable-pip-version-check --no-deps --only-binary :all: -r requirements.txt &&
    touch target/.complete
}
locked . install_venv
