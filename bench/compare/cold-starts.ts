// Measures brokers that have just started and have not warmed up, which is how a test suite uses them.
import { strict as assert } from 'node:assert'
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { ROOT } from '../../test/node/broker-process.ts'
import { removeBytecode } from '../bytecode.ts'
import { withBroker } from '../child.ts'
import { Connection } from '../connection.ts'
import type { Settings } from '../main.ts'
import { batchOf, createTopic, endOffsets, produceRequest } from '../workload.ts'
import { type Figures, inTurns } from './contender.ts'
import { buildKfake, startKfake } from './kfake.ts'
import type { Row } from './testbed.ts'
import { RECORD_BYTES } from './values.ts'

const FIRST_REQUESTS = 1000
/** Cold-start measurements are short, so the usual number of rounds is multiplied by this factor. */
const ROUNDS_FACTOR = 3

/**
 * Measures Produce requests of one record each. Each request is sent after the response to the previous request has
 * arrived.
 */
async function firstRequests(address: string): Promise<Figures> {
  await createTopic(address, 'first', 1)
  const request = produceRequest('first', 1, batchOf(RECORD_BYTES, RECORD_BYTES))
  const connection = await Connection.open(address)
  const startMs = performance.now()
  await new Promise<void>((resolve, reject) => {
    let answers = 0
    connection.listen(() => (++answers === FIRST_REQUESTS ? resolve() : connection.write(request)), reject)
    connection.write(request)
  })
  const ms = performance.now() - startMs
  connection.close()
  assert.deepEqual(await endOffsets(address, 'first', 1), [FIRST_REQUESTS])
  return { ms }
}

async function firstRequestsInTurns({ rounds }: Settings): Promise<Figures[][]> {
  const binary = buildKfake()
  const ours = () => withBroker(({ address }) => firstRequests(address))
  const theirs = async () => {
    const kfake = await startKfake(binary)
    return firstRequests(kfake.address).finally(kfake.stop)
  }
  // The result of the first round is discarded, because that round only warms up the client.
  const [_, ...measured] = await inTurns([ours, theirs], 1 + ROUNDS_FACTOR * rounds, (measure) => measure())
  return measured
}

function smallTestInTurns({ rounds }: Settings, variant: 'defaults' | 'tuned'): Promise<Figures[][]> {
  const program = fileURLToPath(new URL('small-test.ts', import.meta.url))
  // The program runs with --no-warnings, because kafkajs causes a warning about a negative timeout.
  const timesOf = (args: readonly string[]): [number, number] =>
    JSON.parse(execFileSync(process.execPath, ['--no-warnings', program, variant, ...args], { encoding: 'utf8' }))
  return inTurns([[], [buildKfake()]], ROUNDS_FACTOR * rounds, async (args) => {
    removeBytecode(ROOT)
    const [afterInstall] = timesOf(args)
    const [first, later] = timesOf(args)
    return {
      'ms, later in a process': later,
      'ms, first in a process': first,
      'ms, first after an install': afterInstall,
    }
  })
}

export const FIRST_REQUESTS_ROW: Row = {
  name: 'Beside kfake: the first 1,000 requests',
  measure: ({ settings }) => firstRequestsInTurns(settings),
}

export const SMALL_TEST_ROWS: readonly Row[] = [
  { name: 'Beside kfake: a whole small test', measure: ({ settings }) => smallTestInTurns(settings, 'defaults') },
  {
    name: 'Beside kfake: the small test with maxWaitTimeInMs: 10',
    measure: ({ settings }) => smallTestInTurns(settings, 'tuned'),
  },
]
