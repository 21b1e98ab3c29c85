#!/bin/bash
# Runs ordinary work on this build and on released ones, and fails where a release was better off. See README.md.
#   run.sh [--seed N] [--known] [--only TEXT]... [--list] [--build COMMIT] [--alone | COMMIT...]
set -euo pipefail
rules=$(node --test "$(dirname "$0")/verdict.test.js") || { echo "$rules" && exit 1; }
node "$(dirname "$0")/main.js" "$@"
