#!/bin/bash
# Runs ordinary work on this build and on released ones, and fails where a release was better off. See README.md.
#   run.sh [--seed N] [--known] [--only TEXT]... [--list] [--build COMMIT] [COMMIT...]
set -euo pipefail
node "$(dirname "$0")/main.js" "$@"
