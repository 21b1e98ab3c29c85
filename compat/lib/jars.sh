# Shared by the suites that use Java.
source "$(dirname "${BASH_SOURCE[0]}")/lock.sh"

# These JVMs run for seconds, in which the optimizing compiler and the bytecode verifier only cost CPU time.
short_lived_jvm=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote)
export MAVEN_OPTS="${short_lived_jvm[*]} ${MAVEN_OPTS:-}"
javac() { command javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC "$@"; }

# with_maven COMMAND...: runs a command that uses Maven, which does not lock its cache.
with_maven() { locked ~/.m2 "$@"; }

# download_jars FOLDER [OPTION...]: copies the dependencies of ./pom.xml to a folder, if not yet done. Options are for mvn.
download_jars() {
  local command
  for command in javac mvn; do
    type -P "$command" >/dev/null && continue
    echo "$command is not installed (Debian: apt-get install default-jdk-headless maven)" >&2
    exit 1
  done
  has_jars "$1" || with_maven copy_jars "$@"
}

# copy_junit_jar FILE: builds the jar of java/ unless it is newer than its sources, and copies it.
copy_junit_jar() { with_maven renew_junit_jar "$java_package" "$1"; }
java_package=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../java" && pwd)

renew_junit_jar() {
  local jar
  jar=$1/target/odradek-junit-$(node -p 'require(process.argv[1]).version' "$1/../package.json").jar
  [ -e "$jar" ] && [ -z "$(find "$1/src" "$1/pom.xml" -newer "$jar")" ] || mvn -q -B -f "$1" package && cp "$jar" "$2"
}

has_jars() { [ -e "$1/.complete" ] && [ ! pom.xml -nt "$1/.complete" ]; }

# Another suite may have copied them while this one waited for Maven.
copy_jars() {
  has_jars "$1" ||
    { rm -rf "$1" && mvn -q -B dependency:copy-dependencies -DoutputDirectory="$1" "${@:2}" && touch "$1/.complete"; }
}
