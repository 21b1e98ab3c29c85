#!/bin/bash
# The service of services.js on kcat.
bootstrap=$2

bill() {
  while read -r order; do
    sleep 0.3
    [ "$order" != broken ] || { echo 'the handler has failed' >&2 && exit 1; }
    [ "$order" = cancelled ] || kcat -b "$bootstrap" -P -t invoices <<<"$order"
  done
}
exec kcat -b "$bootstrap" -qu -G billing orders > >(bill)
