#!/bin/bash
# Compiles the addon of @confluentinc/kafka-javascript in the current project, with the librdkafka of conda-forge. The
# package's own script would download a binary, or compile all of librdkafka.
set -euo pipefail
source "$(dirname "$0")/../../lib/checks.sh"
cd node_modules/@confluentinc/kafka-javascript
[ ! -f build/Release/confluent-kafka-javascript.node ] || exit 0
conda librdkafka librdkafka=2.14
export BUILD_LIBRDKAFKA=0 CXXFLAGS="-O0 -w -I$tools/librdkafka/include/librdkafka"
export LDFLAGS="-L$tools/librdkafka/lib -Wl,-rpath,$tools/librdkafka/lib"
npm_config_nodedir=$(node -p 'path.join(process.execPath, "../..")') npm exec -c 'node-pre-gyp install --build-from-source' >/dev/null
