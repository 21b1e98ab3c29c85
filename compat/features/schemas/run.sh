#!/bin/bash
# The formats of the schema registry beside Apache Avro's Java library, protoc and Ajv. Arguments choose the scenarios
# whose name contains one of them. Needs a JDK of 17 or newer, Maven and protoc.
set -euo pipefail
cd "$(dirname "$0")"
command -v protoc >/dev/null || { echo 'protoc is not installed (Debian: apt-get install protobuf-compiler libprotobuf-dev)' >&2; exit 1; }
source ../../lib/jars.sh
download_jars target/jars
node scenarios.js "$@"
