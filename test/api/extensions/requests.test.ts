import { readFileSync } from 'node:fs'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { type Observations, observationIn, observationKey } from '../../../protocol/observation-requests.ts'
import { EXTENSIONS } from '../../../src/api/extensions/requests.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import type { Operation } from '../../../src/security/authorizer.ts'
import { GuardedNode, onCluster } from '../authorization.ts'

type Question = keyof Observations

const task = (fields: object) => JSON.stringify({ kind: 'accept-loss', id: 'a', topic: 'orders', ...fields })
const VOTERS = ['x', '1,', ',', '1;2', '1.5']
const TASKS = [
  '{',
  '{}',
  ...[{ kind: 'erase' }, { id: 1 }, { topic: null }, { partition: null }, { partition: '0' }].map(task),
]
const ODD_TEXT = `{"\n\0😀${'x'.repeat(20_000)}`

/** The keys are written out, since released tools send them. A request without `malformed` takes any text. */
const CASES: Record<Question, { key: string; right: Operation; malformed?: string[] }> = {
  clients: { key: 'clients:', right: 'DESCRIBE_CONFIGS' },
  requests: { key: 'requests:app', right: 'DESCRIBE_CONFIGS' },
  events: { key: 'events:billing', right: 'DESCRIBE_CONFIGS' },
  journal: { key: 'journal:', right: 'DESCRIBE_CONFIGS', malformed: ['7', 'a/', 'a/-1', ODD_TEXT] },
  evidence: { key: 'evidence:', right: 'DESCRIBE_CONFIGS' },
  node: { key: 'node:', right: 'DESCRIBE_CONFIGS' },
  trends: { key: 'trends:orders', right: 'DESCRIBE_CONFIGS' },
  damage: { key: 'damage:', right: 'DESCRIBE_CONFIGS', malformed: VOTERS },
  reach: { key: 'reach:', right: 'DESCRIBE_CONFIGS', malformed: VOTERS },
  scrub: { key: 'scrub:', right: 'ALTER', malformed: VOTERS },
  tiering: { key: 'tiering:', right: 'DESCRIBE_CONFIGS' },
  store: { key: 'store:', right: 'DESCRIBE_CONFIGS' },
  storeTask: { key: `storeTask:${task({ partition: 0 })}`, right: 'ALTER', malformed: TASKS },
}
const ROWS = Object.entries(CASES).map(([question, { key, ...rest }]) => ({
  question: question as Question,
  key: `odradek.observations.${key}`,
  ...rest,
}))

t.test('the requests inside DescribeConfigs', async (t) => {
  const node = await GuardedNode.start(t)
  const ask = async (...keys: string[]) => {
    const resourceName = String(node.broker.components!.quorum.voters[0]!.id)
    const resources = keys.map((key) => ({ resourceType: RESOURCE.BROKER, resourceName, configurationKeys: [key] }))
    const { results } = await node.ask(API_KEY.DESCRIBE_CONFIGS, 4, { resources })
    const { errorCode, configs } = results[0]!
    return { errorCode, isAnswered: observationIn(configs, keys[0]!) !== undefined }
  }
  const ANSWERED = { errorCode: ErrorCode.NONE, isAnswered: true }
  const refused = (errorCode: ErrorCode) => ({ errorCode, isAnswered: false })
  const scrubs = () => {
    const { requestedRounds, pendingRounds } = node.broker.components!.scrubber.evidence
    return requestedRounds + pendingRounds
  }
  t.afterEach(() => node.allowNothing())

  for (const denied of ['DESCRIBE_CONFIGS', 'ALTER'] as const)
    t.test(`a user with every right but ${denied} is refused what needs it`, async (t) => {
      await node.allowAllBut(onCluster(denied))
      for (const { question, key, right } of ROWS) {
        const isRefused = denied === 'DESCRIBE_CONFIGS' || denied === right
        t.same(await ask(key), isRefused ? refused(ErrorCode.CLUSTER_AUTHORIZATION_FAILED) : ANSWERED, question)
      }
      t.equal(scrubs(), 0)
    })

  t.test('a malformed argument is refused, and a name may be any text', async (t) => {
    await node.allowAllBut()
    for (const { question, malformed } of ROWS) {
      const ofAnyText = question === 'tiering' ? refused(ErrorCode.NONE) : ANSWERED
      const expected = malformed ? refused(ErrorCode.INVALID_REQUEST) : ofAnyText
      for (const text of malformed ?? [ODD_TEXT])
        t.same(await ask(observationKey(question, text)), expected, `${question}: ${JSON.stringify(text.slice(0, 70))}`)
    }
    t.same(await ask('odradek.observations.future:'), refused(ErrorCode.NONE), 'an unknown key gets no entry')
    t.equal(scrubs(), 0)
  })

  t.test('beside another resource, only the requests that read the memory of the broker are answered', async (t) => {
    await node.allowAllBut()
    for (const { question, key } of ROWS) {
      const isAnswered = !['damage', 'reach', 'scrub', 'store', 'storeTask'].includes(question)
      t.same(await ask(key, key), { errorCode: ErrorCode.NONE, isAnswered }, question)
    }
    t.equal(scrubs(), 0)
  })

  t.test('the right of a request is enough for its answer', async (t) => {
    for (const { question, key, right } of ROWS) {
      await node.allow(onCluster('DESCRIBE_CONFIGS'), onCluster(right))
      t.same(await ask(key), ANSWERED, question)
      await node.allowNothing()
    }
    t.equal(scrubs(), 1)
  })
})

t.test('the page of the protocol extensions has each request with its right', async (t) => {
  const page = readFileSync('docs/adr/0039-protocol-extensions.md', 'utf8')
  const listed = [...page.matchAll(/^\| `(\w+)` \|[^|]+\| ([A-Z_]+) \|/gm)]
  t.same(
    listed.map(([, question, right]) => [question, right]),
    Object.entries(EXTENSIONS).map(([question, { right }]) => [question, right]),
  )
})
