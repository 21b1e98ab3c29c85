// Needs: bundles
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import t from 'tap'
import { ROOT } from './broker-process.ts'

/** Runs a program in a new network namespace that lacks one of the two loopback addresses. */
function runWithout(address: string, program: string) {
  const setUp = `ip link set lo up && ip addr del ${address} dev lo && exec "$0" -e "$1"`
  return spawnSync('unshare', ['--net', 'sh', '-c', setUp, process.execPath, program], { encoding: 'utf8' })
}

const canRun = runWithout('127.0.0.1/8', '').status === 0

const PROGRAM = `
const { connect } = require('node:net')
const { startBroker, startCluster } = require(${JSON.stringify(join(ROOT, 'dist/index.cjs'))})
const reach = (server) => new Promise((resolve, reject) => {
  const [, host, port] = /^\\[?(.*?)\\]?:(\\d+)$/.exec(server)
  const socket = connect({ host, port }, () => resolve(socket.destroy())).on('error', reject)
})
async function use(running) {
  for (const server of running.bootstrapServers.split(',')) await reach(server)
  console.log(running.bootstrapServers)
  await running.stop()
}
startBroker().then(use).then(() => startCluster({ brokers: 2 })).then(use)
`

t.test(
  'brokers and clusters start on a machine that has only one of the loopback addresses 127.0.0.1 and ::1',
  { skip: !canRun && 'needs unshare and ip' },
  async (t) => {
    const without4 = runWithout('127.0.0.1/8', PROGRAM)
    t.match(without4, { status: 0, stderr: '', stdout: /^\[::1\]:\d+\n\[::1\]:\d+,\[::1\]:\d+\n$/ })
    const without6 = runWithout('::1/128', PROGRAM)
    t.match(without6, { status: 0, stderr: '', stdout: /^127\.0\.0\.1:\d+\n127\.0\.0\.1:\d+,127\.0\.0\.1:\d+\n$/ })
  },
)
