// Does what the text of docs/changes.md says between its blocks. The keys are the page's headings.

import { readdirSync } from 'node:fs'
import { type KeyAndCertificate, makeCertificate } from '../../../src/security/tls/local-ca.ts'
import { expect } from '../content.ts'
import { say } from '../outcome.ts'
import { PASSWORD, writeAccess } from '../secured.ts'
import { until } from '../waiting.ts'
import { type Application, STANDBY } from './application.ts'
import type { Machine } from './machine.ts'
import { Section, stoppingBlocks } from './page.ts'
import type { Site } from './site.ts'

type Procedure = (page: Section, site: Site, application: Application) => Promise<void>

const CA = makeCertificate({ name: 'first CA', isCa: true })
const VOTERS = 'controller.quorum.voters'

const isStatic = (site: Site): boolean => site.machine(1).properties.has(VOTERS)

function keyStore({ id }: Machine, ca: KeyAndCertificate): string {
  const { key, cert } = makeCertificate({ name: 'node', hosts: [`kafka${id}`] }, ca)
  return key + cert
}

/** Runs a block on all nodes, and waits until both listeners of each have loaded its files. */
async function changeStores(site: Site, block: readonly string[]): Promise<void> {
  for (const machine of site.running) {
    const loads = async () => machine.node.log.split('uses new TLS stores').length
    const before = await loads()
    await site.run(block, [machine])
    await until(30_000, `node ${machine.id} did not load its stores`, loads, (count) => count >= before + 2)
  }
}

async function renew(page: Section, site: Site, ca: KeyAndCertificate): Promise<void> {
  for (const machine of site.running) machine.write('new-node.pem', keyStore(machine, ca))
  await changeStores(site, page.next('sh'))
}

async function addControllers(page: Section, site: Site, machines: readonly Machine[]): Promise<void> {
  const file = page.next('properties')
  for (const machine of machines) machine.configure(file)
  await site.run(page.next('sh'), machines)
}

async function expectVoters(site: Site, ids: string): Promise<void> {
  const rows = (await site.shell('odradek quorum replication')).match(/^\d+(?=.*(Leader|Follower))/gm) ?? []
  expect(rows.toSorted().join() === ids, () => `the voters are ${rows}, and not ${ids}`)
}

const partitionsIn = (machine: Machine, dir: string): string[] =>
  readdirSync(machine.local(dir)).filter((name) => /^(orders|later)-\d+$/.test(name))

/** With one of three nodes down, each block that would stop another one must end before it does so. */
async function expectRefusals(site: Site): Promise<void> {
  const [down, other] = site.machines(3, 1) as [Machine, Machine]
  await down.node.stop()
  const calls = site.systemd.calls.length
  for (const block of stoppingBlocks()) {
    const { code, stdout, stderr } = await site.paste(block.join('\n'), other, { WAIT: '2s' })
    const hasStopped = site.systemd.calls.length > calls
    expect(code !== 0 && !hasStopped, () => `${block[0]} did not keep node 1 from a stop:\n${stdout}${stderr}`)
    say(`no stop after: ${(stderr + stdout).split('\n')[0]}`)
  }
  await down.node.start()
}

export const PROCEDURES = {
  async 'A rolling restart'(page, site) {
    const ask = () => site.shell('odradek doctor || true')
    await until(180_000, 'doctor did not report the standby consumer', ask, (text) => /\[idle-members/.test(text), 5000)
    await site.run(page.next('sh'), site.running)
    await expectRefusals(site)
  },
  async 'From one node to three'(page, site, application) {
    if (isStatic(site)) await site.shell('odradek features set kraft.version=1')
    const file = page.next('properties')
    for (const machine of site.machines(1, 2, 3)) machine.configure(file)
    await site.run(['systemctl restart odradek'])
    await site.run(page.next('sh'), site.machines(2, 3))
    await site.shell('odradek doctor --cluster-only --ignore too-few-replicas')
    await site.shell('odradek doctor --cluster-only | grep "orders have 1 replica"')
    await site.run(page.next('sh'))
    await expectVoters(site, '1,2,3')
    await application.restart()
  },
  async 'From static to dynamic voters'(page, site) {
    await site.run(page.next('sh'))
    await site.roll(page.next('diff'))
  },
  async 'More voters'(page, site) {
    await addControllers(page, site, site.machines(4, 5))
    await expectVoters(site, '1,2,3,4,5')
  },
  async 'Fewer voters'(page, site) {
    await site.run(page.next('sh'), site.machines(4, 5))
    for (const machine of site.machines(4, 5)) machine.loseData()
    await expectVoters(site, '1,2,3')
  },
  async 'Dedicated controllers'(page, site) {
    await addControllers(new Section('More voters'), site, site.machines(4, 5, 6))
    await site.roll(page.next('diff'))
    await site.run(page.next('sh'), site.brokers)
    await site.roll(page.next('diff'), site.brokers)
    await site.run(page.next('sh'), site.brokers)
    await expectVoters(site, '4,5,6')
  },
  async 'TLS and logins'(page, site, application) {
    for (const machine of site.running) {
      machine.write('/etc/odradek/node.pem', keyStore(machine, CA))
      machine.write('/etc/odradek/ca.pem', CA.cert)
      for (const user of ['admin', 'shop', 'broker']) machine.write(`${user}-password.txt`, `${PASSWORD}\n`)
    }
    await site.run(page.next('sh'))
    await site.roll(page.next('diff'))
    const traffic = page.next('diff')
    const voters = site.machine(1).properties.get(VOTERS)?.replaceAll('9093', '9095')
    await site.roll(voters ? traffic.with(-1, `+${VOTERS}=${voters}`) : traffic)
    site.access = writeAccess(site.dir, CA.cert)
    await application.restart()
    await site.roll(page.next('diff'))
  },
  async ACLs(page, site) {
    await site.roll(page.next('diff'))
    await site.run(page.next('sh'))
    await site.run(page.next('sh'))
    await site.shell(`odradek acls add --allow-principal User:shop --consumer --topic ${STANDBY} --group ${STANDBY}`)
    await site.roll(page.next('diff'))
  },
  'A new certificate': (page, site) => renew(page, site, CA),
  async 'A new CA'(page, site, application) {
    const next = makeCertificate({ name: 'second CA', isCa: true })
    site.access = writeAccess(site.dir, CA.cert + next.cert)
    await application.restart()
    for (const machine of site.running) machine.write('new-ca.pem', next.cert)
    await changeStores(site, page.next('sh'))
    await renew(new Section('A new certificate'), site, next)
    await changeStores(site, page.next('sh'))
    site.access = writeAccess(site.dir, next.cert)
  },
  async 'A new password of the nodes'(page, site) {
    await site.run(page.next('sh'))
    await site.roll(page.next('diff'))
    await site.roll(page.next('diff'))
  },
  async 'New names or ports'(page, site, application) {
    await application.restart([...site.bootstrap, ...site.brokers.map(({ id }) => `node${id}:19092`)])
    await site.roll(page.next('diff'))
  },
  async 'A replaced machine'(page, site) {
    const machine = site.machine(2)
    await site.run(page.next('sh'), [machine])
    machine.loseData()
    const [ofDynamic, ofStatic] = [page.next('sh'), page.next('sh')]
    await site.run(isStatic(site) ? ofStatic : ofDynamic, [machine])
    await expectVoters(site, '1,2,3')
  },
  async 'A new broker'(page, site) {
    const machine = site.machine(4)
    machine.configure(Array.from(site.machine(1).properties, (pair) => pair.join('=')))
    machine.edit(page.next('diff'))
    await site.run(page.next('sh'), [machine])
    await site.run(page.next('sh'))
    expect(partitionsIn(machine, '/var/lib/odradek').length > 0, () => 'the new broker has no replica')
  },
  'A retired broker': (page, site) => site.run(page.next('sh'), site.machines(4)),
  async 'A new disk'(page, site) {
    const machine = site.machine(1)
    machine.edit(page.next('diff'))
    await site.run(page.next('sh'), [machine])
    await site.roll([], [machine])
    const partitions = [{ topic: 'orders', partition: 0, replicas: [1, 2, 3], log_dirs: ['/mnt/disk2', 'any', 'any'] }]
    machine.write('plan.json', machine.local(JSON.stringify({ partitions })))
    await site.run(['odradek topics create later &&', 'odradek reassign start --file plan.json'], [machine])
    expect(partitionsIn(machine, '/mnt/disk2').includes('orders-0'), () => 'the new disk lacks orders-0')
  },
  async 'A retired disk'(page, site) {
    const machine = site.machine(1)
    await site.run(page.next('sh'), [machine])
    expect(partitionsIn(machine, '/mnt/disk2').length === 0, () => 'the disk still has replicas')
    await site.roll(page.next('diff'), [machine])
    await site.run(page.next('sh'), [machine])
  },
  async Racks(page, site) {
    await site.roll(page.next('diff'))
    await site.run(page.next('sh'))
    // Brokers 1 and 4 share a rack.
    const topics = await site.shell('odradek topics describe')
    expect(!/Replicas: (?=\S*1)(?=\S*4)/.test(topics), () => `a partition has two replicas in one rack:\n${topics}`)
  },
} satisfies Record<string, Procedure>
