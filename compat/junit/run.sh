#!/bin/bash
# Builds the two jars, installs them into the local Maven repository as docs/junit.md says, and runs the project of this
# folder and the examples of that page without Node. The argument `boot-3` takes Spring Boot 3 instead of 4.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
repository=$(cd "$here/../.." && pwd)
source "$repository/compat/lib/checks.sh"
source "$repository/compat/lib/wrappers.sh"
export MAVEN_OPTS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'
unset ODRADEK_BIN
junit_jar=$repository/java/target/odradek-junit-$version.jar

install_jar() { mvn -q -B org.apache.maven.plugins:maven-install-plugin:3.2.0:install-file -Dfile="$1"; }
install_jars() { install_jar "$junit_jar" && install_jar "$platform_jar"; }

# maven_test MODULE OPTION...: runs the tests of a module. The JVM ends before its broker, so the check for leftovers waits.
maven_test() {
  TMPDIR=$data timeout 900 env PATH="$(path_without_node)" mvn -B -P"$boot" -Dodradek.version="$version" \
    -Dodradek.platform="$platform" -pl "$@" test && soon_nothing_is_left
}

seconds_of() { sed -n 's/.*Time elapsed: \([0-9.]*\) s.*/\1/p' "spring/target/surefire-reports/shop.$1.txt" | head -1; }

# start JAVA-OPTION...: starts a cluster in a JVM that has neither JUnit nor Spring.
start() { TMPDIR=$data java -cp "plain/target/test-classes:$junit_jar:$platform_jar" "$@"; }

ends_with_the_jvm() {
  start Start halt
  [ $? = 137 ] && soon_nothing_is_left
}

repairs_the_cache_in_parallel() {
  local pid pids=()
  printf damage | dd of="$(ls "$XDG_CACHE_HOME"/odradek/odradek-*)" bs=1 seek=1 conv=notrunc || return
  for _ in 1 2 3; do start Start & pids+=($!); done
  for pid in "${pids[@]}"; do wait "$pid" || return; done
  ! ls "$XDG_CACHE_HOME"/odradek | grep partial
}

start_with_noexec() {
  mkdir -p noexec && unshare -m sh -c 'mount -t tmpfs -o noexec none noexec && exec "$@"' - env XDG_CACHE_HOME="$project/noexec" \
    java -Djava.io.tmpdir="$project/noexec" -cp "plain/target/test-classes:$junit_jar:$platform_jar" Start
}

boot=${1:-boot-4}
cd "$project" || exit 1
check 'the executable and its jar are built' build_executable || exit 1
platform_jar=$(build_executable).jar
platform=$(basename "$platform_jar" .jar) && platform=${platform#odradek-"$version"-}
check 'java/ compiles with -Xlint:all -Werror' mvn -q -B -f "$repository/java" package || exit 1
check 'the jars are installed' install_jars || exit 1
cp -r "$here"/{pom.xml,plain,spring} . && cp -r "$repository/test/fixtures/dump-format-1" plain/dump
export XDG_CACHE_HOME=$project/cache
recipe junit.md plain/src/test/java/OrdersTest.java && recipe junit.md spring/src/test/java/shop/BillingTest.java || exit 1

check 'plain tests: faults, controls, and a cluster with a kill' maven_test plain
# Each class gets a JVM of its own, so that no class finds Spring already loaded.
if check "Spring tests with @KafkaListener ($boot)" maven_test spring -DreuseForks=false; then
  echo "# the same test class: $(seconds_of WithOdradekTest) s with @Odradek, $(seconds_of WithEmbeddedKafkaTest) s with @EmbeddedKafka"
fi
check 'a killed JVM leaves no process and no directory' ends_with_the_jvm
check 'three JVMs repair a damaged cache at once' repairs_the_cache_in_parallel
check 'an unsupported platform is explained' fails_with 'no executable for linux on s390x: install the npm package' \
  start -Dos.name=Linux -Dos.arch=s390x Start
check 'a missing jar is named' fails_with 'add the test dependency odradek:odradek-windows-arm64' \
  start -Dos.name='Windows 11' -Dos.arch=aarch64 Start
if unshare -m true 2>/dev/null; then
  check 'a cache that may not execute files is explained' fails_with 'Set XDG_CACHE_HOME to a directory' start_with_noexec
else
  skip 'a cache that may not execute files is explained' 'needs root on Linux'
fi
totals
