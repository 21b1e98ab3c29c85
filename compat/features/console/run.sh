#!/bin/bash
# The console in headless Chromium, with axe-core. Needs `chromium` on the PATH, or its path in CHROMIUM, and kcat.
#   run.sh [PART OF A NAME ...]   the scenarios, against a cluster of three nodes
#   run.sh apache                 topics, records, groups and transactions of Apache Kafka; needs a JDK and Maven
#   run.sh spring                 replays dead letters of Spring Kafka; needs a JDK and Maven
#   run.sh firefox                logs out in Firefox; needs `firefox-esr` or `firefox` on the PATH, or its path in FIREFOX
#   run.sh screenshots FOLDER     saves each page in both themes and at the width of a phone
#   run.sh picture                saves the README's picture, docs/flow.png; then shrink it for the package with pngquant
set -euo pipefail
[ "${1:-}" = screenshots ] && mkdir -p "$2" && folder=$(cd "$2" && pwd)
cd "$(dirname "$0")"
CHROMIUM=${CHROMIUM:-$(command -v chromium || command -v chromium-browser || command -v google-chrome || true)}
[ -n "$CHROMIUM" ] || { echo 'chromium is not installed (Debian: apt-get install chromium)' >&2; exit 1; }
export CHROMIUM KAFKAJS_NO_PARTITIONER_WARNING=1
source ../../lib/install.sh
case ${1:-} in
  apache)
    (cd ../../comparisons/apache && source ../../lib/jars.sh && download_jars target/jars)
    node apache.js "${@:2}" ;;
  spring)
    (cd ../chaos/services/spring && source ../../../../lib/jars.sh && download_jars target/jars)
    node spring.js ;;
  firefox)
    FIREFOX=${FIREFOX:-$(command -v firefox-esr || command -v firefox || true)}
    [ -n "$FIREFOX" ] || { echo 'Firefox is not installed (Debian: apt-get install firefox-esr)' >&2; exit 1; }
    FIREFOX=$FIREFOX node firefox.js ;;
  screenshots) node screenshots.js "$folder" "${@:3}" ;;
  picture) node picture.js ;;
  *) node scenarios.js "$@" ;;
esac
