import { existsSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { run, startBrokerProcess } from '../broker-process.ts'

const home = temporaryDir()
const filesIn = (dir: string) => readdirSync(dir, { recursive: true, encoding: 'utf8' }).sort()

for (const profile of ['development', 'production'] as const) {
  t.test(`an empty node of a local cluster joins its siblings in ${profile}`, async (t) => {
    const dataDir = join(home, profile)
    const options = { dataDir, profile, config: { 'min.insync.replicas': profile === 'production' ? '2' : '1' } }
    const first = await startCluster({ ...options, topics: { orders: 1 } })
    await first.produce('orders', ['kept'])
    await first.stop()
    rmSync(join(dataDir, 'node-1'), { recursive: true })
    for (const brokers of [3, 4]) {
      await using cluster = await startCluster({ ...options, brokers })
      t.equal(cluster.clusterId, first.clusterId)
      t.match(await cluster.waitForMessages('orders', 1), [{ value: 'kept' }])
    }
    const before = filesIn(dataDir)
    await t.rejects(startCluster({ ...options, brokers: 2 }), /holds a cluster of 4 nodes.*give --brokers 4/)
    t.strictSame(filesIn(dataDir), before)
  })
}

t.test('the files of a cluster with a few records are short, also where none is sparse', async (t) => {
  const dataDir = join(home, 'short')
  await using cluster = await startCluster({ dataDir, topics: { orders: 3 } })
  await cluster.produce('orders', ['a', 'b', 'c'])
  const sizes = filesIn(dataDir).map((name) => statSync(join(dataDir, name), { throwIfNoEntry: false })?.size ?? 0)
  t.ok(sizes.reduce((sum, size) => sum + size) < 2 ** 21)
})

const removals: Record<string, (dir: string) => void> = {
  removed: (dir) => rmSync(dir, { recursive: true, maxRetries: 5 }),
  moved: (dir) => renameSync(dir, `${dir}-away`),
}
for (const [how, remove] of Object.entries(removals)) {
  t.test(`a broker stops when its directory is ${how}`, { skip: process.platform === 'win32' }, async (t) => {
    const dir = join(home, how)
    const { program, bootstrap } = await startBrokerProcess({ args: ['-d', dir] })
    remove(dir)
    if (how === 'removed') await run(['topics', 'create', 'new', '-b', bootstrap])
    t.equal((await program.exited).code, 1)
    t.match(program.stderr, /the broker stops: its data directory, or a file in it, was removed or moved/)
    t.notOk(existsSync(dir))
  })
}
