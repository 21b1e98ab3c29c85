import { Readable } from 'node:stream'
import { setTimeout as pause } from 'node:timers/promises'
import { Program } from '../../node/broker-process.ts'
import type { Outcome } from '../outcome.ts'
import { Container } from './container.ts'
import { Onlooker } from './onlooker.ts'
import { upTo, withSmallNode } from './small-node.ts'

const TOPICS = ['orders', 'invoices']
const LOOKS_MS = 45_000
const LOOK_EVERY_MS = 700

/** About 1 MB a second, with keys that reach all partitions. */
async function* lines(): AsyncGenerator<string> {
  for (let key = 0; ; await pause(100)) yield upTo(100).reduce((text) => `${text}${key++}:${'x'.repeat(1000)}\n`, '')
}

/** Four producers and two consumers of kcat work while the console's pages and the metrics are read again and again. */
export const traffic = (partitions: number, maxRefused: number): Promise<Outcome> =>
  withSmallNode(
    `traffic on ${partitions} partitions beside console, registry and metrics`,
    new Container(128),
    async (node, checks) => {
      const onlooker = await Onlooker.create()
      node.args = [...node.args, ...onlooker.flags]
      await node.start()
      for (const topic of TOPICS) await node.create(topic, partitions / TOPICS.length)
      const kcat = (...args: string[]) => new Program({ command: ['kcat', '-b', node.bootstrap, ...args] })
      const producers = [...TOPICS, ...TOPICS].map((topic) =>
        kcat('-P', '-K:', '-t', topic, '-X', 'enable.idempotence=true'),
      )
      const consumers = TOPICS.map((topic) => kcat('-q', '-f', '', '-G', `${topic}-reader`, topic))
      const inputs = producers.map(({ child }) => Readable.from(lines()).on('data', (text) => child.stdin!.write(text)))
      try {
        let refused = 0
        let looks = 0
        for (const endMs = performance.now() + LOOKS_MS; performance.now() < endMs; looks++)
          refused += (await Promise.all([onlooker.look(), pause(LOOK_EVERY_MS)]))[0].length
        const refusals = `${refused} pages and scrapes were refused for lack of memory, of at most ${maxRefused}`
        checks.check(refusals, refused <= maxRefused)
        checks.check(
          'the clients still work',
          [...producers, ...consumers].every(({ exit }) => exit === undefined),
        )
        node.container.check(checks, `${looks} rounds of pages`)
      } finally {
        for (const input of inputs) input.destroy()
        await Promise.all([...producers, ...consumers].map((program) => program.kill()))
      }
    },
  )
