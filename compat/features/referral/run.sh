#!/bin/bash
# The first broker of each library's bootstrap list cannot serve. Running and new services must go on with the others.
#   run.sh [--library NAME]... [replaced] [replaced-with-logins] [stepped-back] [starting] [starting-as-voter] [stopping] [full]
# ../journal/install.sh says what it needs.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/lock.sh
locked ../journal ../journal/install.sh
node main.js "$@"
