#!/bin/bash
# install.sh LANGUAGE: builds its package, and makes the current folder a project with that package and this suite's tests.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
repository=$(cd "$here/../../.." && pwd)
source "$repository/compat/lib/wrappers.sh"
source "$repository/compat/lib/jars.sh"
folder=$PWD

case $1 in
  node)
    export npm_config_audit=false npm_config_fund=false npm_config_ignore_scripts=true npm_config_prefer_offline=true
    (cd "$repository" && npm pack --loglevel=error --pack-destination "$folder")
    cp "$here"/{package.json,node/*} . && online npm install ./odradek-*.tgz
    ln -s "$repository/node_modules/kafkajs" node_modules/kafkajs
    ;;
  python)
    # pip reads this 0 as --no-compile, which spares the bytecode of mypy.
    (cd "$here/python" && export PIP_NO_COMPILE=0 && source ../../../lib/venv.sh)
    (cd "$repository" && node -e 'import("./scripts/wheel.js").then((m) => m.buildWheel(process.argv[1]))' "$folder")
    "$here/python/target/bin/pip" install -q --disable-pip-version-check --no-compile --target packages ./*.whl
    cp "$here"/python/*.py .
    ;;
  java)
    (cd "$here/../shared-application/spring" && download_jars target/jars)
    executable=$(build_executable)
    mkdir jars && ln -s "$here"/../shared-application/spring/target/jars/*.jar "$executable.jar" jars
    copy_junit_jar jars/odradek-junit.jar
    javac -proc:none -cp 'jars/*' -d classes "$here"/java/*.java
    ;;
  go)
    mkdir -p third_party/odradektest && cp "$repository"/go/*.go third_party/odradektest
    cp "$here"/go/* "$here"/../../clients/go/go.{mod,sum} .
    go mod edit -module shop -droprequire odradektest -dropreplace odradektest
    go test -vet=off -c -o shop.test
    executable=$(build_executable)
    ln -s "$executable" odradek
    ;;
esac
