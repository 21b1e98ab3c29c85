#!/bin/bash
# Builds the two jars, puts them into the project of this folder as docs/junit.md says, and runs that project and the
# examples of the page without Node.
#   compat/packages/junit/run.sh          on Spring Boot 4
#   compat/packages/junit/run.sh boot-3   on the newest Spring Boot 3; boot-3.2 is the oldest that gets an EmbeddedKafkaBroker
#   compat/packages/junit/run.sh all      on all three
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
repository=$(cd "$here/../../.." && pwd)
source "$repository/compat/lib/checks.sh"
source "$repository/compat/lib/wrappers.sh"
source "$repository/compat/lib/jars.sh"
unset ODRADEK_BIN
junit_jar=$repository/java/target/odradek-junit-$version.jar

# Maven's cache would grow by an executable with each commit.
install_jars() {
  rm -rf ~/.m2/repository/odradek/odradek-"$platform"/*+* && node "$repository/scripts/maven-repository.js" "$project/third_party/maven"
}

# maven_test MODULE OPTION...: runs the tests of a module. The JVM ends before its broker, so the check for leftovers waits.
maven_test() {
  with_maven timeout 900 env TMPDIR="$data" PATH="$(path_without_node)" mvn -B -P"$boot" \
    -DargLine='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' -Dodradek.platform="$platform" -pl "$@" test && soon_nothing_is_left
}

# Copies the tests for @EmbeddedKafka with the annotation swapped. The copies have another package, so that one JVM runs all.
swap_annotation() (
  cd spring/src/test/java && mkdir swapped && cp shop/{Shop,EmbeddedTest,OwnStartTest}.java swapped &&
    sed -i.orig -e 's/^package shop/package swapped/' -e 's/^@EmbeddedKafka(/@Odradek(/' \
      -e 's/^import .*\.EmbeddedKafka;/import odradek.junit.Odradek;/' swapped/*.java && grep -q '^@Odradek(' swapped/EmbeddedTest.java
)

spring_tests() {
  rm -rf spring/target && maven_test spring && ls spring/target/surefire-reports/{shop,swapped}.{Embedded,OwnStart}Test.txt
}

# Surefire runs a class with this name only if it is asked to.
reports_a_failure() {
  ! maven_test plain -Dtest=Failing && grep 'orders-0 offset 0 .*a lamp' plain/target/surefire-reports/TEST-Failing.xml
}

# start JAVA-OPTION...: starts a cluster in a JVM that has neither JUnit nor Spring.
start() { TMPDIR=$data java "${short_lived_jvm[@]}" -cp "plain/target/test-classes:$junit_jar:$platform_jar" "$@"; }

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

boots=("${1:-boot-4}")
[ "${1:-}" != all ] || boots=(boot-4 boot-3 boot-3.2)
boot=${boots[0]}
cd "$project" || exit 1
check 'the executable and its jar are built' build_executable || exit 1
platform_jar=$(build_executable).jar
platform=$(basename "$platform_jar" .jar) && platform=${platform#odradek-"$version"-}
check 'java/ compiles with -Xlint:all -Werror, and the jars are installed' with_maven install_jars || exit 1
cp -r "$here"/{pom.xml,plain,spring} . && cp -r "$repository/test/fixtures/dump-format-1" plain/dump
export XDG_CACHE_HOME=$project/cache
recipe junit.md plain/src/test/java/OrdersTest.java && recipe junit.md spring/src/test/java/shop/BillingTest.java || exit 1

check 'plain tests: faults, controls, and a cluster with a kill' maven_test plain
check 'the report of a failed test shows what the broker saw' reports_a_failure
swap_annotation || exit 1
for boot in "${boots[@]}"; do check "Spring tests, and classes with @EmbeddedKafka and with @Odradek ($boot)" spring_tests; done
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
