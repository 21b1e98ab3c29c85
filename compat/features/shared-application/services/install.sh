#!/bin/bash
# Installs and compiles the services, beyond what ../run.sh has installed.
set -euo pipefail
cd "$(dirname "$0")"
source ../../../lib/checks.sh
source ../../../lib/jars.sh
source ../../../lib/venv.sh
source ../../../lib/install.sh
javac -cp '../../groups/target/streams-jars/*' -d target/classes Billing.java
javac -proc:none -cp '../spring/target/jars/*' -d target/classes SpringBilling.java
(cd ../../../clients/go && go build -o ../../features/shared-application/services/target/billing ./billing)
../../../packages/runners/compile-confluent.sh
