import t from 'tap'
import { Codec } from '../../../protocol/compression/codec.ts'
import type { History } from '../../../src/tools/chaos/evidence/history.ts'
import { PartitionHistory } from '../../../src/tools/chaos/evidence/partition-history.ts'
import { Report } from '../../../src/tools/chaos/verdicts/report.ts'
import { until } from '../../until.ts'
import { SAME_TIME, Scene } from './recorded-cluster.ts'

t.test(
  'if a non-idempotent producer retries after a lost response, the chaos report shows a duplicate record, its cause and a remedy',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.send(['16'])
    scene.fail('an answer was lost')
    await scene.sendUnanswered(['17'], { ...SAME_TIME, codec: Codec.GZIP })
    await scene.send(['17'], SAME_TIME)
    const judgement = await scene.recorder.judge()
    t.match(judgement, {
      provedNothing: false,
      counts: { sent: 3, acknowledged: 2, stored: 3 },
      verdicts: { length: 1 },
    })
    t.match(judgement.verdicts[0], {
      kind: 'doubled',
      text: `1 record that client shop sent again without idempotence: ${scene.topic}-0, offset 2, with key 17`,
      remedy: 'Set enable.idempotence=true.',
      clientId: 'shop',
      library: 'Java',
      cause: { text: 'an answer was lost' },
      records: [{ topic: scene.topic, partition: 0, offset: 2, key: '17' }],
    })
    t.same(JSON.parse(JSON.stringify(judgement)), judgement, 'the judgement is plain data')
  },
)

t.test(
  'when kafkajs retries after a lost Produce response, the chaos report shows a duplicate record unless the producer is idempotent',
  async (t) => {
    for (const idempotent of [false, true]) {
      const scene = await Scene.open(t)
      const producer = scene.kafkajs('web').producer({ idempotent })
      await producer.connect()
      scene.controls.faults.disconnect('Produce', { times: 1, handled: true })
      await producer.send({ topic: scene.topic, messages: [{ key: 'a', value: '1' }] })
      await producer.disconnect()
      const { verdicts, notes } = await scene.recorder.judge()
      if (idempotent) t.same(verdicts, [])
      else {
        t.match(verdicts, [{ kind: 'doubled', library: 'kafkajs', remedy: /idempotent: true/, count: 1 }])
        t.match(notes.join(), /cannot prove that 1 record judged as duplicated came from a retry/)
      }
    }
  },
)

t.test(
  'the chaos report counts a retry by an idempotent producer as a duplicate only if the retry has a new sequence number',
  async (t) => {
    const scene = await Scene.open(t)
    const producer = { ...(await scene.initProducer()), ...SAME_TIME }
    await scene.sendUnanswered(['a', 'a'], producer)
    await scene.send(['a'], { ...producer, baseSequence: 2 })
    await scene.send(['a', 'a'], producer)
    t.same(await scene.summary(), [])
    await scene.sendUnanswered(['b'], { ...producer, baseSequence: 3 })
    await scene.send(['b'], { ...producer, baseSequence: 4 })
    t.match((await scene.recorder.judge()).verdicts, [
      { text: /new sequence number.*offset 4/, remedy: /delivery.timeout.ms/ },
    ])
  },
)

t.test(
  'if the broker drops a new record because the producer has reused a sequence number, the chaos report lists the record as lost',
  async (t) => {
    const scene = await Scene.open(t)
    const producer = await scene.initProducer()
    await scene.sendUnanswered(['a'], producer)
    await scene.send(['b'], producer)
    t.match((await scene.recorder.judge()).verdicts, [
      { kind: 'lost', records: [{ key: 'b' }], remedy: /library is at fault/ },
    ])
  },
)

t.test(
  'if a producer deliberately sends the same record several times, the chaos report finds no duplicates, even after a lost response',
  async (t) => {
    const scene = await Scene.open(t)
    scene.fail()
    await scene.send(['tick', 'tick'], SAME_TIME)
    await scene.send(['tick'], SAME_TIME)
    t.same([await scene.summary(), await scene.notes()], [[], ''])
    await scene.sendUnanswered(['tick'], SAME_TIME)
    await scene.send(['tick'], SAME_TIME)
    await scene.sendUnanswered(['tick'])
    await scene.send(['tick'])
    t.same(await scene.summary(), [])
    t.match(await scene.notes(), /cannot tell whether client shop sent 2 records as a retry or on purpose/)
  },
)

t.test(
  'if a producer gets no response and resends a record with a new timestamp, the chaos report does not count the copy as a duplicate',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.sendUnanswered(['tick'])
    await scene.send(['tick'])
    t.same(await scene.summary(), [])
    t.match(await scene.notes(), /cannot tell whether client shop sent 1 record as a retry or on purpose/)
  },
)

t.test(
  'if a producer sends many records with the same key and value, the chaos report uses their timestamps to tell which one is a retry',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.send(['tick'])
    await scene.sendUnanswered(['tick'], SAME_TIME)
    await scene.send(['tick'])
    await scene.send(['tick'], SAME_TIME)
    t.same(await scene.summary(), ['doubled tick@3'])
  },
)

t.test(
  'the chaos report finds no duplicate if a Produce response is lost and another client or a restarted application sends the same record',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.sendUnanswered(['a'], SAME_TIME)
    await scene.send(['a'], SAME_TIME, 'other')
    await scene.sendUnanswered(['b'], SAME_TIME)
    scene.recorder.applicationKilled()
    await scene.send(['b'], SAME_TIME)
    t.same(await scene.summary(), [])
  },
)

t.test(
  'if a producer aborts a transaction and then repeats it, the chaos report finds no lost or duplicate records',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.transact(['a', 'b'], false)
    await scene.transact(['a', 'b'], true)
    t.match(await scene.recorder.judge(), { verdicts: { length: 0 }, counts: { acknowledged: 4, stored: 2 } })
  },
)

t.test(
  'the chaos report lists a retried record as reordered only if a later record of the same producer has overtaken it',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.sendRefused(['a'], SAME_TIME)
    await scene.sendRefused(['b'], SAME_TIME)
    await scene.send(['x'], {}, 'other')
    await scene.send(['a'], SAME_TIME)
    await scene.send(['b'], SAME_TIME)
    t.same(await scene.summary(), [])
    await scene.sendRefused(['c'], SAME_TIME)
    await scene.send(['d'], { timestamp: SAME_TIME.timestamp + 1 })
    await scene.send(['c'], SAME_TIME)
    t.same(await scene.summary(), ['reordered c@4'])
  },
)

t.test(
  'the chaos report finds no reordering if the broker refuses a record that arrives too early, and the producer resends it after the preceding record',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.sendRefused(['second'], SAME_TIME)
    await scene.send(['first'], { timestamp: SAME_TIME.timestamp - 1 })
    await scene.send(['second'], SAME_TIME)
    const producer = { ...(await scene.initProducer()), ...SAME_TIME }
    await scene.sendRefused(['fourth'], { ...producer, baseSequence: 1 })
    await scene.send(['third'], producer)
    await scene.send(['fourth'], { ...producer, baseSequence: 1 })
    t.match(await scene.recorder.judge(), { verdicts: { length: 0 }, counts: { stored: 4 } })
  },
)

t.test(
  'the chaos report finds no reordering if a retry follows a higher sequence number of another idempotent producer',
  async (t) => {
    const scene = await Scene.open(t)
    const producer = { ...(await scene.initProducer()), ...SAME_TIME }
    const other = await scene.initProducer()
    await scene.sendRefused(['a'], producer)
    await scene.send(['x'], other)
    await scene.send(['y'], { ...other, baseSequence: 1 })
    await scene.send(['a'], producer)
    t.match(await scene.recorder.judge(), { verdicts: { length: 0 }, counts: { stored: 3 } })
  },
)

t.test('the chaos report compares the sequence numbers of an idempotent producer only within one epoch', async (t) => {
  for (const [producerEpoch, expected] of [
    [0, ['reordered a@2']],
    [1, []],
  ] as const) {
    const scene = await Scene.open(t)
    const producer = { ...(await scene.initProducer()), ...SAME_TIME }
    await scene.sendRefused(['a'], producer)
    await scene.send(['b'], { ...producer, producerEpoch })
    await scene.send(['c'], { ...producer, producerEpoch, baseSequence: 1 })
    t.equal(await scene.send(['a'], { ...producer, producerEpoch, baseSequence: 2 }), 0)
    t.same(await scene.summary(), expected)
  }
})

t.test(
  'the chaos report lists a retried record as reordered if a record with the same timestamp has overtaken it on the same connection',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.sendRefused(['a'], SAME_TIME)
    await scene.send(['b'], SAME_TIME)
    await scene.send(['a'], SAME_TIME)
    t.same(await scene.summary(), ['reordered a@1'])
  },
)

t.test(
  'the chaos report says that a producer gave up on a refused record if the producer sends later records but never retries the refused one',
  async (t) => {
    const scene = await Scene.open(t, { stallMs: 20 })
    scene.fail()
    await scene.sendRefused(['a'], {}, 'rdkafka')
    t.same(await scene.summary(), [])
    t.match(
      await scene.notes(),
      /did not store 1 record for which client rdkafka got NOT_ENOUGH_REPLICAS. The run ended too early/,
    )
    t.same(scene.recorder.pending(), ['The producers have not sent 1 failed record again.'])
    await scene.send(['b'], {}, 'rdkafka')
    scene.recorder.healed()
    await until(() => scene.recorder.pending().length === 0)
    t.match((await scene.recorder.judge()).verdicts, [
      { kind: 'gave up', library: 'librdkafka', remedy: /delivery report/, records: [{ key: 'a', offset: null }] },
    ])
  },
)

t.test(
  'if an application exits normally without retrying a record that got a retriable error, the chaos report says that the producer gave up',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.sendUnanswered(['stored'])
    await scene.sendRefused(['rebuilt'], { value: 'first' })
    await scene.send(['rebuilt'], { value: 'second' })
    scene.controls.faults.error('Produce', 'MESSAGE_TOO_LARGE', { times: 1 })
    await scene.send(['large'])
    await scene.sendRefused(['dropped'])
    scene.recorder.exited({ code: 0, signal: null })
    t.same(await scene.summary(), ['gave up dropped@null'])
  },
)

t.test(
  'the chaos report does not blame a producer for failing to retry a rejected Produce request if the application was killed first',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.sendRefused(['a'])
    scene.recorder.applicationKilled()
    await scene.send(['b'])
    scene.recorder.exited({ code: 0, signal: null })
    t.same(await scene.summary(), [])
    t.match(await scene.notes(), /The application was killed before it could try again/)
  },
)

t.test(
  'if the application exits with an error, the report quotes the error and names the preceding injected failure',
  async (t) => {
    const scene = await Scene.open(t)
    scene.fail('broker 1 was killed')
    const output = 'starting\nError: no leader\n    at onError (app.js:1:1)\n\nNode.js v20.0.0\nnpm error code 3\n'
    scene.recorder.exited({ code: 3, signal: null, command: 'node app.js', output })
    t.match((await scene.recorder.judge()).verdicts, [
      {
        kind: 'exited',
        text: 'node app.js ended with exit code 3: Error: no leader',
        cause: { text: 'broker 1 was killed' },
      },
    ])
  },
)

t.test('a chaos run is inconclusive unless an injected failure affects a partition that has traffic', async (t) => {
  const scene = await Scene.open(t)
  scene.recorder.failure({ kind: 'test', text: 'a failure', partitions: [{ topic: scene.output, partition: 0 }] })
  await scene.send(['a'])
  t.match(await scene.recorder.judge(), { provedNothing: true, notes: [/proved nothing/] })
  await scene.send(['a'], { topic: scene.output })
  t.match(await scene.recorder.judge(), { provedNothing: false, failures: [{ metTraffic: true }] })
})

t.test(
  'once a chaos run reaches its limit of recorded traffic, the report keeps the problems found so far, adds no new problems, and says what was not checked',
  async (t) => {
    const scene = await Scene.open(t, { maxRecords: 4, expect: true })
    await scene.sendUnanswered(['a'], SAME_TIME)
    await scene.send(['a'], SAME_TIME)
    await scene.sendRefused(['b'], SAME_TIME)
    await scene.send(['b', 'c'], SAME_TIME)
    scene.recorder.exited({ code: 0, signal: null })
    t.same(await scene.summary(), ['doubled a@1'])
    t.match(await scene.notes(), /The history was full at .* it holds 4 records.* were not checked/)
  },
)

/**
 * Builds a report and returns its verdicts. For each number in `counts`, the report has one problem that affects that
 * many records.
 */
function verdictsWith(counts: readonly number[]) {
  const report = new Report({ records: { keyText: () => null } } as unknown as History)
  const partition = new PartitionHistory('orders', '', 0)
  const lost = { kind: 'lost', client: undefined, atMs: undefined, cause: undefined, remedy: '' } as const
  for (const [index, count] of counts.entries()) {
    const charge = { ...lost, what: `of client ${index}` }
    for (let offset = 0; offset < count; offset++) report.add(charge, partition, offset, offset)
  }
  return report.verdicts
}

t.test('the chaos report counts all records of a problem, but lists only the first 10,000', async (t) => {
  t.same(
    verdictsWith([10_000, 10_001]).map(({ records, text }) => [records.length, text]),
    [
      [10_000, '10,000 records of client 0: orders-0, offsets 0 to 9999'],
      [10_000, '10,001 records of client 1: orders-0, offsets 0 to 9999; and more'],
    ],
  )
})

t.test('once the chaos report lists 100,000 records, it lists only the first record of each new problem', async (t) => {
  const lastTwo = verdictsWith([...Array(10).fill(9999), 20, 20]).slice(-2)
  t.same(
    lastTwo.map(({ count, records }) => `${records.length} of ${count}`),
    ['10 of 20', '1 of 20'],
  )
})

t.test("only the exact ids of Odradek's tools are not of the application", async (t) => {
  const scene = await Scene.open(t)
  const isJudged = async (clientId: string) => {
    scene.record()
    await scene.send(['a'], {}, clientId)
    return scene.recorder.hasClients
  }
  for (const id of ['odradek-demo', 'odradek-cli', 'broker-1-app', 'raft-client-app']) t.ok(await isJudged(id), id)
  for (const id of ['odradek-console', 'odradek-doctor', 'odradek-dump']) t.notOk(await isJudged(id), id)
})
