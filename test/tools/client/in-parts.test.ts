import t from 'tap'
import type { Client } from '../../../src/tools/client/client.ts'
import { inParts } from '../../../src/tools/client/in-parts.ts'

/**
 * Returns a fake client whose timers never fire by themselves. The timer callbacks are collected in `timeouts` for the
 * test to call.
 */
function clientOf(isBesideBroker: boolean) {
  const timeouts: (() => void)[] = []
  const after = (_: number, task: () => void) => {
    timeouts.push(task)
    return { cancel: () => {} }
  }
  return { client: { isBesideBroker, system: { timers: { after } } } as unknown as Client, timeouts }
}

/**
 * Simulates concurrent callers that each ask a broker about a list of items, such as topics. Each caller splits its
 * list into requests with `inParts`. Returns the events in order, as text: an index range such as `0-49` for each
 * request, and `answer` for each response.
 *
 * @param isBesideBroker true if the client runs inside the broker's process
 * @param lengths the number of items in each caller's list
 */
async function stepsOf(isBesideBroker: boolean, ...lengths: number[]): Promise<string> {
  const steps: string[] = []
  const { client } = clientOf(isBesideBroker)
  const ask = async (length: number) => {
    const items = Array.from({ length }, (_, at) => at)
    for await (const part of inParts(client, items)) {
      steps.push(`${part[0]}-${part.at(-1)}`)
      await new Promise(setImmediate)
      steps.push('answer')
    }
  }
  await Promise.all(lengths.map(ask))
  return steps.join(' ')
}

t.test(
  'a client inside the broker process asks about at most 50 topics, partitions or groups per request, and sends these requests one at a time',
  async (t) => {
    t.equal(await stepsOf(true, 0), '')
    t.equal(await stepsOf(true, 50, 1), '0-49 0-0 answer answer')
    t.equal(await stepsOf(true, 51, 100), '0-49 answer 0-49 answer 50-50 answer 50-99 answer')
  },
)

t.test(
  'a client outside the broker process splits long lists of topics into requests of at most 2000 topics, and can send several requests at once',
  async (t) => {
    t.match(await stepsOf(false, 2001, 2001), /^0-1999 0-1999 answer/)
  },
)

t.test(
  'when a client splits long lists into several requests that are sent one at a time, a failed or unanswered request does not block later ones',
  async (t) => {
    const { client, timeouts } = clientOf(true)
    await t.rejects(async () => {
      for await (const _ of inParts(client, Array(51))) throw new Error('refused')
    })
    await inParts(client, Array(51)).next()
    const next = inParts(client, Array(51)).next()
    timeouts.at(-1)!()
    await t.resolves(next)
  },
)
