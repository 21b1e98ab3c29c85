# Sets NODE_24 to a program that can run version 2 of @platformatic/kafka, or reports that version as skipped.
source "$(dirname "${BASH_SOURCE[0]}")/../../lib/checks.sh"
if has_conda; then
  conda node-24 nodejs=24
  export NODE_24=$tools/node-24/bin/node
else
  skip 'version 2 of @platformatic/kafka, which needs Node.js 22.22' "$without_conda"
fi
