#!/bin/bash
# Tiered storage and dumps on real S3 servers, and one directory store that Odradek shares with Apache Kafka 4.4.0.
#   compat/features/tiered/run.sh              minio and mixed
#   compat/features/tiered/run.sh PART...      any of minio, seaweedfs and mixed; or all
#   compat/features/tiered/run.sh objects      only the requests to MinIO, without a cluster and without Java
# Needs a JDK of 17 or newer, Maven and openssl. The servers come from conda-forge, and are skipped without micromamba.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/checks.sh
source ../../lib/jars.sh
[ $# -gt 0 ] || set -- minio mixed
[ "$1" != all ] || set -- minio seaweedfs mixed
[ "$1" != objects ] || set -- 'minio: objects'
for part; do
  case $part in
    minio*) ! has_conda || conda minio-server minio-server ;;
    seaweedfs) ! has_conda || conda seaweedfs seaweedfs ;;
    mixed) ;;
    *) echo "usage: compat/features/tiered/run.sh [all|objects|minio|seaweedfs|mixed]..." >&2; exit 2 ;;
  esac
done
if [ "$1" != 'minio: objects' ]; then
  ../../comparisons/apache/install.sh
  javac -cp '../../comparisons/apache/target/jars/*' -d ../../comparisons/apache/target/classes Ledger.java
fi
# MinIO serves TLS with this certificate.
certs=$(mktemp -d)
trap 'rm -rf "$certs"' EXIT
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=minio \
  -addext subjectAltName=IP:127.0.0.1 -keyout "$certs/private.key" -out "$certs/public.crt"
NODE_EXTRA_CA_CERTS=$certs/public.crt ODRADEK_TOOLS=$tools node scenarios.js "$@"
