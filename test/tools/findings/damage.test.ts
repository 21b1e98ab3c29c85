import t from 'tap'
import { observationKey } from '../../../protocol/observation-requests.ts'
import { type DamageEvidence, EVIDENCE_VERSION, type SilentVoter } from '../../../protocol/observations.ts'
import { clusterCommands } from '../../../src/base/advice.ts'
import { damagedDisks } from '../../../src/tools/findings/checks/damage.ts'
import { Unchecked } from '../../../src/tools/findings/report.ts'
import { Survey } from '../../../src/tools/findings/survey.ts'

const ORDERS = { topic: 'orders', partition: 0 }
const FOUND = { ...ORDERS, found: 1, repaired: 0, lastRepairs: [], obstacle: undefined }
const HEALTHY = {
  version: EVIDENCE_VERSION,
  health: { disks: [], names: [] },
  setup: { authorizer: { isOn: false }, staticVoters: [], mismatches: [] },
  lost: [],
  uncheckedGaps: [],
  comparisons: [],
  held: [],
  scrub: { flaws: [] },
  logs: [],
  refusals: [],
  setAside: [],
  metadata: [],
  abstention: undefined,
  waiting: [],
}
const RANGE = { start: 10, end: 20, file: '/data/0.log', reason: 'zeros' }

/** Examines brokers 1 and 2, which have the topic and of which 1 leads, and the separate controller 4. */
async function examine(nodes: Record<number, Partial<DamageEvidence | SilentVoter>>, down: number[] = []) {
  const broker = async (id: number) => ({
    send: async (_: number, { resources }: { resources: { configurationKeys: string[] }[] }) => {
      const name = resources[0]!.configurationKeys[0]
      const nodeId = name === observationKey('damage', '4') ? 4 : id
      return { results: [{ configs: [{ name, value: JSON.stringify([{ ...HEALTHY, nodeId, ...nodes[nodeId] }]) }] }] }
    },
  })
  const answering = [1, 2, 3].filter((id) => !down.includes(id))
  const survey = {
    client: { broker, commands: clusterCommands() },
    reporting: answering,
    state: { answering, down, voters: [4], controllerId: 4 },
    topics: new Map([['orders', { partitions: [{ partitionIndex: 0, leaderId: 1, replicaNodes: [1, 2] }] }]]),
    unchecked: new Unchecked(),
    attempt: Survey.prototype.attempt,
  }
  const findings = await damagedDisks(survey as unknown as Survey)
  return { findings, unchecked: [...survey.unchecked.sentences], failures: survey.unchecked.failures.size }
}

t.test('damage is an error on the leader, and a warning on a follower or after its repair', async (t) => {
  const logs = [{ ...FOUND, ranges: [RANGE] }]
  const { findings } = await examine({ 1: { logs }, 2: { logs }, 3: { logs: [{ ...FOUND, ranges: [] }] } })
  t.match(findings, [
    { severity: 'error', summary: /cannot read 10 offsets of partition orders-0/, advice: /from broker 2:/ },
    { severity: 'warning', evidence: ['Offsets 10 to 19 in /data/0.log: zeros.'] },
    { severity: 'warning', summary: 'Broker 3 has had damage in 1 partition.' },
  ])
})

t.test('a stuck follower and records that are set aside are reported with their offsets', async (t) => {
  const refusals = [{ ...ORDERS, leaderId: 1, offset: 10, reason: 'wrong checksum' }]
  const setAside = [{ ...ORDERS, start: 5, end: 6, dir: '/data/aside', reason: 'diverged' }]
  t.match((await examine({ 2: { refusals, setAside } })).findings, [
    { kind: 'replica-stuck', summary: 'Broker 2 cannot copy partition orders-0 from broker 1 at offset 10.' },
    { kind: 'records-set-aside', evidence: ['/data/aside has offset 5 (diverged).'] },
  ])
})

t.test('a separate controller is asked through a broker', async (t) => {
  t.match((await examine({ 4: { metadata: [RANGE], abstention: 'its log is empty' } })).findings, [
    { kind: 'metadata-damaged', nodeId: 4, evidence: ['/data/0.log, offsets 10 to 19: zeros.'] },
    { kind: 'voter-abstains', nodeId: 4, evidence: ['Its log is empty.'] },
  ])
  t.match(await examine({ 4: { failure: 'timed out' } }), { unchecked: [/node 4.*Timed out/], failures: 1 })
  t.match(await examine({ 4: { version: 0 } }), { unchecked: [/Node 4 runs another release/], failures: 1 })
  t.match(await examine({ 4: { failure: null } }), { unchecked: [/node 4.*another Kafka/], failures: 0 })
})

t.test('a waiting partition is reported only if one of its replicas runs', async (t) => {
  const nodes = { 4: { waiting: [{ ...ORDERS, absent: [2], leftMs: 20_000 }] } }
  t.match((await examine(nodes, [2])).findings, [
    { kind: 'partition-waiting', evidence: ['Partition 0 waits for broker 2, for another 20 seconds.'] },
  ])
  t.strictSame((await examine(nodes, [1, 2])).findings, [])
})

t.test('DNS is reported, unless it only lacks a name while a node is down', async (t) => {
  const found = async (problem: string, down: number[]) =>
    (await examine({ 4: { health: { disks: [], names: [{ host: 'kafka-3', problem }] } } }, down)).findings
  t.match(await found('slow', [3]), [
    { kind: 'dns-failing', nodeId: 4, evidence: [/DNS is slow .* kafka-3/, /last address/] },
  ])
  t.match(await found('ENOTFOUND', []), [{ evidence: ['The host name kafka-3 cannot be resolved.', /last address/] }])
  t.same(await found('ENOTFOUND', [3]), [])
})

t.test('a certificate is reported in its last 30 days, but not before the last fifth of its lifetime', async (t) => {
  const DAY = 86_400_000
  async function found(days: number, leftDays: number) {
    const times = { validFromMs: 0, validToMs: days * DAY, leftMs: leftDays * DAY }
    const certificates = [{ listener: 'SSL', name: 'the certificate of CN=a', ...times }]
    return (await examine({ 1: { health: { disks: [], names: [], certificates } } })).findings
  }
  t.same([await found(365, 31), await found(90, 29), await found(1, 0.3)].flat(), [])
  t.match(await found(365, 29), [{ severity: 'warning', summary: 'A certificate of node 1 expires in 29 days.' }])
  t.match(await found(1, -1), [
    { severity: 'error', evidence: [/Listener SSL: .* CN=a is valid until 1970-01-02/, /new ones fail/] },
  ])
})
