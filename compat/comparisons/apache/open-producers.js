// An idempotent producer stays open while Odradek and Apache Kafka take turns on one directory.
import assert from 'node:assert/strict'
import { API_KEY } from '../../../protocol/api/index.ts'
import { errorName } from '../../../protocol/errors.ts'
import { batchOf, Wire } from '../../../test/api/harness.ts'
import { eventually, scenario } from '../../lib/runner.js'
import { SharedNode } from './node.js'

const TOPIC = 'orders'
const FORGOTTEN = 'OUT_OF_ORDER_SEQUENCE_NUMBER'
/** Each turn retries the three batches of the turn before it, and writes three more. */
const TURNS = [
  { program: 'odradek', retries: [] },
  { program: 'apache', retries: [FORGOTTEN, FORGOTTEN, 2] },
  { program: 'odradek', retries: [3, 4, 5] },
  { program: 'odradek', retries: [6, 7, 8] },
]

/** Resolves with the offset of a batch, or with its error once the node leads the partition. */
async function send(wire, baseSequence) {
  const records = batchOf([`${baseSequence}`], { producerId: 7, producerEpoch: 0, baseSequence })
  const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }]
  const { errorCode, baseOffset } = await eventually('the node leads', async () => {
    const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 30_000, topicData })
    const [answer] = responses[0].partitionResponses
    return !/^(NOT_LEADER|UNKNOWN_TOPIC)/.test(errorName(answer.errorCode)) && answer
  })
  return errorCode === 0 ? baseOffset : errorName(errorCode)
}

async function takeTurns() {
  const node = await SharedNode.create()
  try {
    await node.format('odradek')
    for (const [turn, { program, retries }] of TURNS.entries()) {
      await node.start(program)
      const wire = await Wire.open(Number(node.bootstrap.split(':')[1]))
      await wire.send(API_KEY.METADATA, 9, { topics: [{ name: TOPIC }], allowAutoTopicCreation: true })
      const next = [0, 1, 2].map((at) => 3 * turn + at)
      const answers = []
      for (const sequence of [...retries.map((_, at) => 3 * turn - 3 + at), ...next])
        answers.push(await send(wire, sequence))
      assert.deepEqual(answers, [...retries, ...next], `turn ${turn + 1}, of ${program}`)
      wire.close()
      await node.stop()
    }
  } finally {
    await node.remove()
  }
}

scenario('an open producer goes on in a directory that is used by odradek, apache, odradek', takeTurns, {
  deadlineMs: 600_000,
})
