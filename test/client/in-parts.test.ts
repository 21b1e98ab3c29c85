import t from 'tap'
import type { Client } from '../../src/client/client.ts'
import { inParts } from '../../src/client/in-parts.ts'

/** Asks for lists of these lengths side by side, and returns the parts and pauses in their order. */
async function stepsOf(isBesideBroker: boolean, ...lengths: number[]): Promise<string> {
  const steps: string[] = []
  const pause = async (_: number) => {
    await new Promise(setImmediate)
    steps.push('pause')
  }
  const client = { isBesideBroker, pause } as Client
  const ask = async (length: number) => {
    const items = Array.from({ length }, (_, at) => at)
    for await (const part of inParts(client, items)) steps.push(`${part[0]}-${part.at(-1)}`)
  }
  await Promise.all(lengths.map(ask))
  return steps.join(' ')
}

t.test('a client beside a broker pauses before each of several parts, also for work side by side', async (t) => {
  t.equal(await stepsOf(true, 0), '')
  t.equal(await stepsOf(true, 50), '0-49')
  t.equal(await stepsOf(true, 51, 100), 'pause 0-49 pause 0-49 pause 50-50 pause 50-99')
})

t.test('another client asks in large parts, without pauses', async (t) => {
  t.equal(await stepsOf(false, 2001), '0-1999 2000-2000')
})
