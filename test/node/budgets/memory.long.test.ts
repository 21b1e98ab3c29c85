import { join } from 'node:path'
import t from 'tap'
import { BUDGETS } from '../../../src/base/budgets/table.ts'
import { machineNodes } from '../../../src/node/config/machine-nodes.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { memoryOfNode } from '../../../src/node/memory.ts'
import { run, startBrokerProcess } from '../broker-process.ts'

const MIB = 1024 * 1024
const withMib = (mib: number) => ['-c', `odradek.memory.max.bytes=${mib * MIB}`]

t.test('a node shows its budgets, refuses what exceeds them, and warns before it loads too much', async (t) => {
  const dataDir = ['--data-dir', join(t.testdir(), 'data')]
  const first = await startBrokerProcess({ args: [...dataDir, ...withMib(128), '--topic', 'a:800', '--controls', '0'] })
  t.teardown(() => first.program.kill())
  const refused = await run(['topics', 'create', 'wide', '--partitions', '5000', '-b', first.bootstrap])
  t.match(refused, { code: 1, stderr: /broker 1 has memory for 2\d{3} replicas; it holds 8\d\d/ })
  await run(['produce', 'a', '-b', first.bootstrap], { input: 'record\n' })
  const address = /controls: (?:http:..)?([^\s,]+)/.exec(first.program.stdout)![1]
  const metrics = await (await fetch(`http://${address}/metrics`)).text()
  const valuesOf = (kind: string) =>
    new Map(
      Array.from(
        metrics.matchAll(new RegExp(`^odradek_memory_budget_${kind}_bytes.*budget="(\\w+)".* (\\S+)$`, 'gm')),
        ([, name, bytes]) => [name!, Number(bytes)],
      ),
    )
  const [used, limits] = [valuesOf('used'), valuesOf('limit')]
  const names = Object.keys(BUDGETS).filter((name) => !/^tiered|^uploads/.test(name))
  t.same([[...used.keys()], [...limits.keys()]], [names, names])
  t.ok(used.get('replicas')! > 800 * 10_000 && used.get('diagnostics')! > 0 && limits.get('tails')! <= 4 * MIB)
  t.notMatch(first.program.stderr, /replicas of this broker/)
  await first.program.kill()

  const second = await startBrokerProcess({ args: [...dataDir, ...withMib(64)] })
  t.teardown(() => second.program.kill())
  t.match(
    second.program.stderr.split('\n')[0],
    /the 8\d\d replicas of this broker need at least 8\d MiB of memory, but its process has 64 MiB/,
  )
  t.match(await run(['consume', 'a', '--from-beginning', '--max-messages', '1', '-b', second.bootstrap]), {
    stdout: /record/,
  })
})

t.test(
  'the nodes of --processes and of one process share the memory, and a limit that the user sets holds',
  async (t) => {
    const flags = { 'log.dirs': t.testdir(), 'odradek.memory.max.bytes': String(600 * MIB) }
    const file = {
      'process.roles': 'broker',
      'controller.quorum.voters': '9@localhost:9093',
      'controller.listener.names': 'CONTROLLER',
    }
    const { first, others } = machineNodes({ flags, file }, 3)
    t.same(
      [first, ...others.map(setUp)].map((setup) => memoryOfNode(setup).household.bytes / MIB),
      [200, 200, 200],
    )
    const alone = setUp({ flags })
    const third = memoryOfNode({ ...alone, nodesInProcess: 3, brokersInProcess: 3 })
    t.equal(third.maxReplicas, Math.floor(memoryOfNode(alone).maxReplicas / 3))
    t.ok(third.shareOf('tails') < memoryOfNode(alone).shareOf('tails') / 2)
    const chosen = memoryOfNode(setUp({ flags: { ...flags, 'queued.max.request.bytes': String(400 * MIB) } }))
    t.equal(chosen.limitOf('requests'), 500 * MIB)
  },
)
