// Runs before `npm start` and `npm test`: installs the packages, if they changed since the last time.
// Without install scripts: the broker needs none, and they would fail on a machine without a compiler.
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { modifiedMs } from './freshness.js'

function run(command, args, what) {
  process.stderr.write(`${what} ...\n`)
  const { status } = spawnSync(command, args, {
    stdio: ['ignore', 'ignore', 'inherit'],
    shell: process.platform === 'win32',
  })
  if (status !== 0) {
    process.stderr.write(`${what}: failed (${[command, ...args].join(' ')})\n`)
    process.exit(1)
  }
}

if (modifiedMs('node_modules/.package-lock.json') < modifiedMs('package-lock.json')) {
  run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], 'installing')
}
// tap must be built with the plugins that .taprc selects.
if (
  process.argv[2] === 'test' &&
  modifiedMs('node_modules/.tap-built') < Math.max(modifiedMs('.taprc'), modifiedMs('node_modules/.package-lock.json'))
) {
  run('npx', ['tap', 'build'], 'preparing tap')
  writeFileSync('node_modules/.tap-built', '')
}
