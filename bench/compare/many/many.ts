// Many clients at once on three nodes. Each row has the CPU time of all nodes for one operation.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { Program, ROOT } from '../../../test/node/broker-process.ts'
import { cpuSecondsOf } from '../contender.ts'
import type { Workload } from '../workload.ts'

let binary: string | undefined

function buildLoad(): string {
  const path = join(ROOT, 'dist/many')
  execFileSync('go', ['build', '-o', path], { cwd: join(ROOT, 'bench/compare/many'), stdio: 'inherit' })
  return path
}

/** @param kind a work of kinds.go */
const many = (kind: string, partitions: number, operation: string): Workload => ({
  partitions,
  share: 0,
  prepare: async () => {},
  async measure({ contender, topic, group, settings: { seconds } }) {
    binary ??= buildLoad()
    const flags = { brokers: contender.bootstrap.join(), topic, partitions, name: group, seconds: 2 * seconds }
    const args = [...Object.entries(flags).map(([name, value]) => `-${name}=${value}`), kind]
    const load = new Program({ command: [binary], args })
    try {
      await load.waitFor('its clients worked', ({ stdout }) => stdout.startsWith('ready\n') || undefined)
      const before = cpuSecondsOf(contender)
      const count = Number(await load.waitFor('it counted', ({ stdout }) => /^(\d+)\n/m.exec(stdout)?.[1]))
      const cpuSeconds = cpuSecondsOf(contender) - before
      if ((await load.exited).code !== 0 || count === 0) throw new Error(`${kind}: ${count} operations. ${load.stderr}`)
      return { [`CPU µs/${operation}`]: (1e6 * cpuSeconds) / count, 'operations/s': count / flags.seconds }
    } finally {
      await load.kill()
    }
  },
})

export const MANY_CLIENTS: Readonly<Record<string, Workload>> = {
  'many: 100 producers, one record each': many('producers', 12, 'record'),
  'many: 2 producers, 300 partitions': many('partitions', 300, 'record'),
  'many: 50 consumers follow 40 records a second': many('consumers', 3, 'delivery'),
  'many: 30 groups commit': many('commits', 1, 'commit'),
  'many: 16 transactional producers': many('transactions', 12, 'transaction'),
  'many: 16 members of a share group': many('queue', 3, 'record'),
  'many: clients connect, write and leave': many('visits', 3, 'visit'),
  'many: 200 groups wait on 30 quiet partitions': many('quiet', 30, 'group and second'),
  'many: 2 monitors, 300 partitions': many('monitors', 300, 'call'),
}
