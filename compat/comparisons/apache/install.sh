#!/bin/bash
# Downloads Apache Kafka to target/jars, compiles the programs of this folder, and archives the classes that JVMs load.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/jars.sh

prepare() {
  if [ ! target/classes/.complete -nt "$(ls -t ./*.java target/jars/.complete | sed -n 1p)" ]; then
    javac -cp 'target/jars/*' -d target/classes ./*.java
    touch target/classes/.complete
  fi
  [ -e target/jars/classes.jsa ] || node archive-classes.js || echo '# no archive of classes, so JVMs start more slowly'
}

download_jars target/jars
locked target prepare
