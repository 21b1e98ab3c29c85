import { hostname } from 'node:os'
import t from 'tap'
import { refuseRemoteSeeds } from '../../../src/entry/process/start-topics.ts'
import { resolveConfig } from '../../../src/node/config/config.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { isInOneProcess, type Topology, topologyOf } from '../../../src/node/config/topology.ts'

const voters = (list: string) => ({ 'controller.quorum.voters': list })
const servers = (list: string, host = '') => ({
  listeners: `PLAINTEXT://:9092,CONTROLLER://${host}:9093`,
  'controller.listener.names': 'CONTROLLER',
  'controller.quorum.bootstrap.servers': list,
})

const CASES: [title: string, flags: Record<string, string>, expected: Topology, stored?: number[]][] = [
  ['no quorum', {}, 'alone'],
  ['the only static voter', voters('1@a:9093'), 'alone'],
  ['one of two static voters', voters('1@a:9093,2@b:9093'), 'has-others'],
  ['a controller without a broker', { ...voters('1@a:9093'), 'process.roles': 'controller' }, 'has-others'],
  ['a broker without a controller', { ...voters('2@b:9093'), 'process.roles': 'broker' }, 'has-others'],
  ['its listener', servers('a:9093', 'a'), 'names-itself'],
  ['its host name', servers(`${hostname()}:9093`), 'names-itself'],
  ['its advertised address', { ...servers('a:1'), 'advertised.listeners': 'CONTROLLER://a:1' }, 'names-itself'],
  ['localhost', servers('localhost:9093', '127.0.0.1'), 'names-itself'],
  ['its IPv6 address', servers('[fd00::1]:9093', '[fd00::1]'), 'names-itself'],
  ['another host', servers('b:9093', 'a'), 'has-others'],
  ['another port of this machine', servers('127.0.0.1:9193', '127.0.0.1'), 'has-others'],
  ['another loopback address', servers('127.0.0.1:9093', '127.0.0.2'), 'has-others'],
  ['the host that clients use', { ...servers('b:9093'), 'advertised.listeners': 'PLAINTEXT://b:9092' }, 'has-others'],
  ['itself and another', servers('a:9093,b:9093', 'a'), 'has-others', [1]],
  ['an alias of the only stored voter', servers('alias:9093'), 'names-itself', [1]],
  ['the only stored voter, which is another node', servers('b:9093'), 'has-others', [2]],
  ['itself, in a quorum that has grown', servers('a:9093', 'a'), 'has-others', [1, 2]],
]

t.test('a node is its whole cluster unless it lacks a role or knows of another controller', async (t) => {
  for (const [title, flags, expected, stored = []] of CASES) {
    const { values } = resolveConfig({ flags })
    t.equal(
      topologyOf(values, () => stored),
      expected,
      title,
    )
  }
})

t.test('a sole node counts as one process unless other machines reach its controller listener', async (t) => {
  const dataDir = t.testdir()
  const withController = (host: string) => {
    const flags = {
      listeners: `PLAINTEXT://:9092,CONTROLLER://${host}:9093`,
      'controller.listener.names': 'CONTROLLER',
    }
    return isInOneProcess(setUp({ flags, dataDir }))
  }
  t.same(['localhost', '127.0.0.1', '', '10.0.0.1'].map(withController), [true, true, false, false])
})

t.test('a node that joins through one bootstrap server refuses --seed at once', async (t) => {
  const topics = [{ name: 's', partitions: 4, replicationFactor: -1, configs: {}, seed: [] }]
  const start = (list: string) => refuseRemoteSeeds(setUp({ flags: servers(list, 'a'), dataDir: t.testdir(), topics }))
  t.throws(() => start('b:9093'), /--seed needs all nodes in this process/)
  t.doesNotThrow(() => start('a:9093'))
})
