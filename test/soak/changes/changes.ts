import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Program } from '../../node/broker-process.ts'
import { hostOf, inNamespaces, type Namespaces } from '../namespaces.ts'
import { ODRADEK } from '../nodes.ts'
import { type Checks, chosen, type Outcome, type SoakRun, say, total, withNodes } from '../outcome.ts'
import { until } from '../waiting.ts'
import { Application, PARTITIONS, STANDBY } from './application.ts'
import { Section } from './page.ts'
import { PROCEDURES } from './procedures.ts'
import { MACHINES, Site } from './site.ts'

type Start = (site: Site) => Promise<unknown>

const fileOfSystemd = (): string[] => [
  ...new Section('Several processes', 'cluster.md').next('properties').filter((line) => !line.startsWith('#')),
  ...new Section('Running as a systemd service', 'cluster.md').next('properties'),
]

const development: Start = (site) => {
  const machine = site.machine(1)
  const args = ['start', '--host', 'kafka1', '--data-dir', machine.local('/var/lib/odradek')]
  // A development broker has no file, and formats its directory by itself.
  return machine.node.start({ ...ODRADEK, async format() {}, start: (_, prefix) => new Program({ args, prefix }) })
}

const oneNode: Start = (site) => {
  const machine = site.machine(1)
  machine.configure([
    ...fileOfSystemd().filter((line) => !line.includes('replica')),
    'controller.quorum.voters=1@kafka1:9093',
  ])
  return machine.node.start()
}

const threeNodes: Start = (site) => {
  const machines = site.machines(1, 2, 3)
  for (const machine of machines) machine.configure(fileOfSystemd())
  return Promise.all(machines.map(({ node }) => node.start()))
}

const DYNAMIC = 'From static to dynamic voters'

/** Each case starts a cluster, and takes it through some procedures. */
const CASES: Readonly<Record<string, readonly [Start, ...(keyof typeof PROCEDURES)[]]>> = {
  development: [development, 'From one node to three'],
  rolling: [threeNodes, DYNAMIC, 'A rolling restart'],
  addresses: [oneNode, 'From one node to three', 'New names or ports', 'A replaced machine'],
  'dynamic-tls': [threeNodes, DYNAMIC, 'TLS and logins'],
  voters: [threeNodes, DYNAMIC, 'More voters', 'Fewer voters', 'Dedicated controllers'],
  security: [
    threeNodes,
    'TLS and logins',
    'ACLs',
    'A new certificate',
    'A new CA',
    'A new password of the nodes',
    'A replaced machine',
  ],
  brokers: [threeNodes, 'A new broker', 'Racks', 'A retired broker', 'A new disk', 'A retired disk'],
}

/** Runs the procedures of docs/changes.md under load. */
export function changesSoak(run: SoakRun, named: readonly string[]): Promise<Outcome> {
  const names = chosen(Object.keys(CASES), named)
  const soak = async (namespaces: Namespaces) => {
    const outcomes: Outcome[] = []
    for (const name of names) {
      const open = async () => new Site(namespaces)
      const outcome = await withNodes(run, name, open, (site, checks) => runCase(run, name, site, checks))
      outcomes.push(outcome)
      // The clients of a failed case still retry, and would write to the next cluster.
      if (outcome.failed > 0) break
    }
    return total(outcomes)
  }
  return inNamespaces(run, soak, MACHINES)
}

async function runCase({ random }: SoakRun, name: string, site: Site, checks: Checks): Promise<void> {
  const [start, ...headings] = CASES[name]!
  const hosts = join(site.dir, 'hosts')
  writeFileSync(
    hosts,
    `127.0.0.1 localhost\n${site.all.map(({ id }) => `${hostOf(id)} kafka${id} node${id}\n`).join('')}`,
  )
  execFileSync('mount', ['--bind', hosts, '/etc/hosts'])
  await start(site)
  site.clusterId = /^Cluster: (.*)/.exec(await site.shell('odradek cluster'))![1]!
  await site.shell(`odradek topics create orders:${PARTITIONS} ${STANDBY}:1`)
  const application = new Application(site, random)
  for (const heading of headings) {
    say(`## ${heading}`)
    await application.start()
    const page = new Section(heading)
    await PROCEDURES[heading](page, site, application)
    page.end()
    await application.writes()
    say(`slowest write: ${Math.round(application.slowestMs)} ms`)
    await checks.run('doctor has no finding and no note', async () => {
      const ask = () => site.shell('odradek doctor --ignore idle-members || true')
      await until(30_000, 'it had', ask, (text) => text === 'No findings.\n', 1000)
    })
    await checks.run('writes go on without each node, and after a full stop', () => failInTurn(site, application))
    await application.finish(checks)
  }
  execFileSync('umount', ['/etc/hosts'])
}

async function failInTurn(site: Site, application: Application): Promise<void> {
  const nodes = site.running.map(({ node }) => node)
  for (const node of nodes) {
    await site.shell(`odradek cluster ok-to-stop ${node.id} --wait`)
    await node.kill()
    await application.writes()
    await node.start()
  }
  application.expectFullStop()
  await Promise.all(nodes.map((node) => node.stop()))
  await Promise.all(nodes.map((node) => node.start()))
  await application.writes()
}
