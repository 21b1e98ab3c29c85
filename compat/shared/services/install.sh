#!/bin/bash
# Installs and compiles the services, beyond what ../run.sh has installed.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/checks.sh
source ../../lib/jars.sh
source ../../lib/venv.sh
source ../../lib/install.sh
javac -cp '../../groups/target/streams-jars/*' -d target/classes Billing.java
javac -proc:none -cp '../spring/target/jars/*' -d target/classes SpringBilling.java
(cd ../../go && go build -o ../shared/services/target/billing ./billing)

# Confluent's package would download a binary, or compile all of librdkafka.
cd node_modules/@confluentinc/kafka-javascript
[ ! -f build/Release/confluent-kafka-javascript.node ] || exit 0
conda librdkafka librdkafka=2.14
export BUILD_LIBRDKAFKA=0 CXXFLAGS="-O0 -w -I$tools/librdkafka/include/librdkafka"
export LDFLAGS="-L$tools/librdkafka/lib -Wl,-rpath,$tools/librdkafka/lib"
npm_config_nodedir=$(node -p 'path.join(process.execPath, "../..")') npm exec -c 'node-pre-gyp install --build-from-source'
