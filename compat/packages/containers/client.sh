#!/bin/bash
# client.sh ADDRESS [OPTION...]: kcat writes a record to the topic `orders`, and reads it in a group.
set -euo pipefail
value=host-$RANDOM
echo "$value" | timeout 90 kcat -b "$@" -P -t orders
timeout 90 kcat -b "$@" -q -G "$value" -X auto.offset.reset=earliest -e orders | grep -x "$value"
