import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Program } from '../test/node/broker-process.ts'
import { apacheKafkaJars } from '../test/soak/apache-kafka.ts'
import { withBoth } from './both-brokers.ts'
import type { Settings } from './main.ts'
import { median, round } from './numbers.ts'

const TRANSACTIONS = 300
const RECORDS = 30
const SOURCE = fileURLToPath(new URL('Transactions.java', import.meta.url))

/** Measures small transactions of Apache Kafka's Java client, alternately on Odradek and on Apache Kafka. */
export function transactions({ rounds }: Settings): Promise<object> {
  return withBoth({ count: 1 }, async (started) => {
    const times = await measure(
      rounds,
      started.map(({ bootstrap }) => bootstrap[0]!),
    )
    const perSecond = (broker: number) => round(median(times.map((row) => (TRANSACTIONS * 1000) / row[broker]!)), 0)
    return {
      recordsInEach: RECORDS,
      odradekPerSecond: perSecond(0),
      apacheKafkaPerSecond: perSecond(1),
      ratio: round(median(times.map(([ours, theirs]) => theirs! / ours!)), 2),
    }
  })
}

/**
 * Runs the transactions against every broker, once per round. The result has one array per round, with the number of
 * milliseconds that each broker took.
 */
async function measure(rounds: number, brokers: readonly string[]): Promise<readonly (readonly number[])[]> {
  const args = [SOURCE, rounds, TRANSACTIONS, RECORDS, ...brokers].map(String)
  const client = new Program({ command: ['java', '-cp', join(apacheKafkaJars(), '*')], args })
  const { code } = await client.exited
  if (code !== 0) throw new Error(`the Java client failed:\n${client.stderr}`)
  return client.stdout
    .trim()
    .split('\n')
    .map((line) => line.split('\t').map(Number))
}
