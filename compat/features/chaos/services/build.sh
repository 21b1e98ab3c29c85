#!/bin/bash
# build.sh SOURCE: installs the libraries of a service, and compiles one variant of it in the folder of SOURCE.
set -euo pipefail
variant=$(dirname "$1")
libs=$(cd "$(dirname "$0")/../../../lib" && pwd)
cd "${variant%/target/*}"
case $1 in
  *.js) source "$libs/install.sh" ;;
  *.go) go build -o "$variant/billing" "$1" ;;
  *.java)
    source "$libs/jars.sh"
    download_jars target/jars
    sources=$(cat "$1" application.properties pom.xml | cksum)
    [ "$sources" != "$(cat "$variant/.built" 2>/dev/null)" ] || exit 0
    javac -proc:none -cp 'target/jars/*' -d "$variant/classes" "$1"
    jar --create --file "$variant/billing.jar" application.properties -C "$variant/classes" .
    # An archive of the classes that Spring loads lets the later JVMs start sooner.
    KAFKA_BOOTSTRAP_SERVERS='' java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dspring.context.exit=onRefresh \
      -XX:ArchiveClassesAtExit="$variant/billing.jsa" -cp "$variant/billing.jar:$variant/../jars/*" billing.Billing >"$variant/archive.log"
    echo "$sources" >"$variant/.built"
    ;;
esac
