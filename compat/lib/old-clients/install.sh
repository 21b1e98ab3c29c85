#!/bin/bash
# Installs the older versions of libraries for the suites `profiles` and `waits`. They tell less about themselves.
set -euo pipefail
cd "$(dirname "$0")"
source ../jars.sh
source ../install.sh
(cd ../../clients/python && source ../../lib/venv.sh)
download_jars target/jars

install_rest() {
  for version in 2.0.2 2.2.15; do
    [ -d "target/kafka-python-$version" ] || ../../clients/python/target/bin/pip install --quiet --disable-pip-version-check \
      --no-deps --no-compile --only-binary :all: --target "target/kafka-python-$version" "kafka-python==$version"
  done
  # Its copy of six cannot be imported from on Python 3.12 and later.
  sed -i.orig '/^from kafka.vendor.six.moves import range/d' target/kafka-python-2.0.2/kafka/codec.py
  [ target/classes/OldConsumer.class -nt OldConsumer.java ] || javac -cp 'target/jars/*' -d target/classes OldConsumer.java
}
locked target install_rest
