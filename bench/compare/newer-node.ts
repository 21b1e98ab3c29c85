import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { ROOT } from '../../test/node/broker-process.ts'

/** The major version of Node.js in the Docker image. */
const MAJOR = 24

/**
 * This script installs Node and prints the path of the executable. It uses conda-forge, or npm if micromamba is
 * missing.
 */
const INSTALL = `source "$0"
  if has_conda; then
    conda node-${MAJOR} nodejs=${MAJOR} >&2 && echo "$tools/node-${MAJOR}/bin/node"
  else
    folder=$tools/node-${MAJOR}-npm package=node-${process.platform}-${process.arch}
    [ -x "$folder/node_modules/$package/bin/node" ] || npm install --prefix "$folder" "$package@${MAJOR}" >&2
    echo "$folder/node_modules/$package/bin/node"
  fi`

/**
 * Makes sure that the benchmark runs on Node 24 or later. On an older version, this function reruns the command under
 * Node 24 and then exits.
 */
export function moveToNewerNode(): void {
  if (Number.parseInt(process.versions.node, 10) >= MAJOR) return
  const node = execFileSync('bash', ['-ec', INSTALL, join(ROOT, 'compat/lib/checks.sh')], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  process.exit(spawnSync(node.trim(), process.argv.slice(1), { stdio: 'inherit' }).status ?? 1)
}
