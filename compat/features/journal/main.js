// Runs the applications of all libraries side by side on one cluster, and prints one line of TAP for each.
import { tmpdir } from 'node:os'
import { parseArgs } from 'node:util'
import { startBroker, startCluster } from '../../../src/index.ts'
import { Program } from '../../../test/node/broker-process.ts'
import { until } from '../../../test/until.ts'
import { Host } from '../../comparisons/profiles/clients.js'
import { Application, PROGRAMS } from './application.js'
import { againstTrace, againstWatch } from './compare.js'

const SETUPS = {
  one: { title: 'one broker', start: startBroker },
  three: { title: 'three brokers, with new leaders', start: startThree, change: moveLeaders },
  kill: {
    title: 'three brokers, of which one is killed',
    start: startThree,
    change: (cluster) => cluster.node(2).kill(),
    // At their defaults these two pass the lost connection on to the application, which then ends.
    without: ['platformatic', 'sarama'],
  },
}
/** A service passes a value on while it has a character left. The first order ends with billing, the last in the dlq. */
const VALUES = ['xx', 'xxx', 'xxxx']
/** The brokers share this process, and a comparison takes longer than the usual pause. */
const POLL_MS = 250

function startThree(options) {
  return startCluster({ ...options, brokers: 3, config: { 'broker.session.timeout.ms': 9000 } })
}

async function moveLeaders(cluster, topics) {
  for (const [topic, count] of Object.entries(topics))
    for (let partition = 0; partition < count; partition++) {
      const { leader } = await cluster.waitForPartition(topic, partition, {})
      await cluster.moveLeader(topic, partition, (leader % 3) + 1)
    }
}

async function play({ start, change, without = [] }, wanted, isWhole) {
  const libraries = wanted.filter((library) => !without.includes(library))
  const applications = libraries.flatMap((library) => [true, false].map((own) => new Application(library, own)))
  const topics = Object.assign({}, ...applications.map((one) => one.topics))
  // On a busy machine a session of 10 s may end. A member without a commit would then begin at the end, and miss orders.
  const cluster = await start({ topics, breakpoints: true })
  const bootstrap = cluster.bootstrapServers.split(',')[0]
  const watch = new Program({ args: ['watch', '-b', bootstrap, '--json'] })
  const parsed = []
  const events = () => {
    for (const line of watch.stdout.split('\n').slice(parsed.length, -1)) parsed.push(JSON.parse(line))
    return parsed
  }
  const hosts = new Map()
  const hostOf = (library) => {
    const program = PROGRAMS[library]
    return hosts.get(program) ?? hosts.set(program, new Host(program, tmpdir())).get(program)
  }
  /** Gives up with the names of what is still missing. */
  const untilNone = (what, missing) =>
    until(() => missing().length === 0, POLL_MS).catch(() =>
      console.log(`# ${what} is missing for ${missing().join(', ')}`),
    )

  async function startServices(...names) {
    for (const application of applications) application.start(hostOf, bootstrap, names)
    // Most libraries begin at the end, so nothing is written before each service has its positions.
    await untilNone('a start', () => {
      const starts = events().filter(({ kind }) => kind === 'began')
      const countOf = ({ from, group }) =>
        starts.filter((one) => one.topic === from && one.groupIds.includes(group)).length
      const all = applications.flatMap(({ services }) => services)
      const readersOf = (topic) => all.filter(({ from }) => from === topic).length
      const isReady = ({ from }) =>
        starts.filter(({ topic }) => topic === from).length >= topics[from] * readersOf(from)
      return all.filter((one) => !isReady(one) || countOf(one) < topics[one.from]).map(({ group }) => group)
    })
  }

  async function order(round) {
    const records = VALUES.map((value, at) => ({ key: `order-${round}${at}`, value }))
    for (const application of applications) await cluster.produce(application.named('input'), records)
    const expected = { shop: 3, billing: 3, audit: 3, late: 3, retries: 2 }
    const countOf = (service, event) => service.said(event).filter((text) => text.includes(`order-${round}`)).length
    const isDone = (one) =>
      countOf(one, 'read') >= expected[one.name] && (one.name !== 'retries' || countOf(one, 'wrote'))
    await untilNone(`round ${round}`, () =>
      applications.flatMap(({ services }) => services.filter((one) => !isDone(one)).map(({ group }) => group)),
    )
    return applications.filter(({ services }) => !services.every(isDone))
  }

  try {
    await watch.waitFor('its first event', ({ stdout }) => stdout)
    await startServices('shop', 'billing', 'audit', 'retries')
    const unfinished = await order(1)
    await startServices('late')
    // A killed broker takes with it what watch has not read.
    await untilNone('an event', () => applications.flatMap((one) => [...againstWatch(one, events())]))
    await change?.(cluster, topics)
    unfinished.push(...(await order(2)))
    await untilNone('an event', () => applications.flatMap((one) => [...againstWatch(one, events())]))
    const traces = new Map()
    for (const key of ['order-12', 'order-22']) {
      const trace = new Program({ args: ['trace', key, '-b', bootstrap, '--json'] })
      await trace.exited
      traces.set(key, JSON.parse(trace.stdout).records)
    }
    const all = [...events()]
    if (process.env.VERBOSE) console.log(all.map(({ text }) => `# ${text}`).join('\n'))
    const receipts = all.filter(({ kind }) => kind === 'received')
    console.log(
      `# ${receipts.filter(({ groupIds }) => groupIds.length > 1).length} of ${receipts.length} receipts are "one of"`,
    )
    return applications.map((one) => ({
      name: one.name,
      differences: [
        ...(unfinished.includes(one)
          ? ['its orders were not all handled', ...one.services.flatMap(({ said }) => said('error'))]
          : []),
        ...againstWatch(one, all),
        ...[...traces].flatMap(([key, records]) => [...againstTrace(one, key, records, isWhole)]),
      ],
    }))
  } finally {
    await Promise.all([watch, ...hosts.values()].map((one) => one.kill()))
    await cluster.stop()
  }
}

const { values, positionals } = parseArgs({
  options: { library: { type: 'string', multiple: true, default: Object.keys(PROGRAMS) } },
  allowPositionals: true,
})
const counts = { passed: 0, failed: 0 }
for (const setup of positionals.length > 0 ? positionals : Object.keys(SETUPS)) {
  for (const { name, differences } of await play(SETUPS[setup], values.library, setup !== 'kill')) {
    counts[differences.length === 0 ? 'passed' : 'failed']++
    console.log(`${differences.length === 0 ? 'ok' : 'not ok'} - ${SETUPS[setup].title}: ${name}`)
    for (const difference of differences) console.log(`  # ${difference}`)
  }
}
console.log(`${counts.passed} passed, ${counts.failed} failed, 0 skipped`)
process.exit(counts.failed > 0 ? 1 : 0)
