#!/bin/bash
# Runs Apache Kafka 4.4.0 and Odradek on the same data directories in turn, then in one cluster.
#   compat/comparisons/apache/run.sh                all of these
#   compat/comparisons/apache/run.sh directory      data directories
#   compat/comparisons/apache/run.sh compaction     compaction of the same records by both
#   compat/comparisons/apache/run.sh large-batches  a compaction of zstd batches that would fill more than 2 GiB as gzip
#   compat/comparisons/apache/run.sh transactions   transactions in which brokers of both take part
#   compat/comparisons/apache/run.sh tokens         logins with OAUTHBEARER and delegation tokens; needs kcat
#   compat/comparisons/apache/run.sh quiet          a topic without traffic, with leaders and followers of both
#   compat/comparisons/apache/run.sh old-configs    a directory of Apache Kafka 3.9.1 with configs that 4.0 has removed
#   compat/comparisons/apache/run.sh mixed          a cluster whose nodes are killed
#   compat/comparisons/apache/run.sh quotas         only when named: the rates of clients with a quota; needs kcat
# After `all` or `directory`, further arguments choose the scenarios of data directories by a part of their name.
# Needs a JDK of 17 or newer and Maven, which downloads the jars to target/ at the first run.
set -euo pipefail
case ${1:-all} in
  all | directory | compaction | large-batches | transactions | tokens | quiet | old-configs | mixed | quotas) ;;
  *) echo "usage: compat/comparisons/apache/run.sh [directory|compaction|large-batches|transactions|tokens|quiet|old-configs|mixed|quotas]" >&2; exit 2 ;;
esac
cd "$(dirname "$0")"
./install.sh

export APACHE_KAFKA_JARS=$PWD/target/jars
status=0
case ${1:-all} in all | directory) node scenarios.js "${@:2}" || status=1 ;; esac
case ${1:-all} in all | compaction) node compaction.js || status=1 ;; esac
case ${1:-all} in all | large-batches) node large-batches.js || status=1 ;; esac
case ${1:-all} in all | transactions) node transactions.js || status=1 ;; esac
case ${1:-all} in all | tokens) node tokens.js || status=1 ;; esac
case ${1:-all} in all | quiet) node quiet.js || status=1 ;; esac
case ${1:-all} in all | old-configs) node old-configs.js || status=1 ;; esac
case ${1:-all} in quotas) node quotas.js || status=1 ;; esac
case ${1:-all} in all | mixed) node ../../../test/soak/main.ts mixed || status=1 ;; esac
exit $status
