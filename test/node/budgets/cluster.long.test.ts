// Needs: own process
import t from 'tap'
import { type StartedBroker, withBroker } from '../../../bench/child.ts'
import { Connection } from '../../../bench/connection.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import type { Finding } from '../../../src/tools/findings/finding.ts'
import { careless, runBystander } from './applications.ts'

const FLAGS = '--brokers 3 --controls 0 --topic jobs:50 --topic orders'.split(' ')
const SETTINGS = [
  'group.initial.rebalance.delay.ms=0',
  'offsets.topic.num.partitions=3',
  'transaction.state.log.num.partitions=3',
]

/** Runs each careless application against one broker until it is refused. */
async function flood(address: string): Promise<void> {
  const connection = await Connection.open(address)
  while ((await careless.groups(connection)) !== 'GROUP_MAX_SIZE_REACHED');
  while ((await careless.transactionalIds(connection, 10_000)) !== 'POLICY_VIOLATION');
  while ((await careless.producers(connection)) !== 'THROTTLING_QUOTA_EXCEEDED');
  connection.close()
}

async function addressesOf({ address }: StartedBroker): Promise<string[]> {
  const connection = await Connection.open(address.split(',')[0]!)
  const { brokers } = await connection.call(API_KEY.METADATA, 12, { topics: [] })
  connection.close()
  return brokers.toSorted((one, other) => one.nodeId - other.nodeId).map(({ host, port }) => `${host}:${port}`)
}

t.test(
  'three brokers in one small heap name careless applications, and serve bystanders after a failover',
  async (t) => {
    process.env.NODE_OPTIONS = '--max-old-space-size=96'
    t.teardown(() => delete process.env.NODE_OPTIONS)
    const run = async (cluster: StartedBroker) => {
      const controls = `http://${/controls: (?:http:..)?([^\s,]+)/.exec(cluster.output)![1]}`
      const addresses = await addressesOf(cluster)
      await runBystander(addresses, 'billing')
      await Promise.all(addresses.map(flood))
      const findings = (await (await fetch(`${controls}/findings`)).json()) as Finding[]
      t.match(
        findings
          .filter(({ kind, nodeId }) => kind === 'memory-budget' && nodeId === 1)
          .sort((one, other) => one.summary.localeCompare(other.summary)),
        [
          { clientId: 'bench', summary: /groups of broker 1 use 7\d%/, evidence: [/"job-\*"/, /Client/, /refused/] },
          { clientId: 'bench', summary: /producer ids/, topic: 'jobs', severity: 'error' },
          { clientId: 'bench', summary: /transactional ids/ },
        ],
      )
      t.equal((await fetch(`${controls}/nodes/3/stop`, { method: 'POST' })).status, 200)
      const left = addresses.slice(0, 2)
      await Promise.all(left.map(flood))
      // The last three names have three different coordinator partitions.
      await t.resolves(Promise.all(['billing', 'a', 'b', 'c'].map((name) => runBystander(left, name))))
    }
    await withBroker(run, [...FLAGS, ...SETTINGS.flatMap((setting) => ['--set', setting])])
  },
)
