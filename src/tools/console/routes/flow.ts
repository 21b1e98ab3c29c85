import { oneOfTexts, optional } from '../../../http/fields.ts'
import { HttpError } from '../../../http/routes.ts'
import { clusterInfo } from '../../client/cluster-info.ts'
import { Flow, Journal } from '../answers.ts'
import { endpoint } from '../endpoint.ts'
import { flowOf } from '../flow/flow.ts'
import { JournalTail } from '../flow/journal-tail.ts'

const DEFAULT_EVENTS = 50
const MAX_EVENTS = 1000

const FILTER = optional('string', 'A part of the name of a topic, group or client, in any case.')

function matcherOf(filter = ''): (name: string) => boolean {
  const wanted = filter.trim().toLowerCase()
  return (name) => name.toLowerCase().includes(wanted)
}

export const FLOW = [
  endpoint({
    method: 'GET',
    path: '/api/flow',
    doc: 'Returns the clients that write and the groups that read each topic, with counts of records and the lag.',
    fields: { q: FILTER },
    readsAll: true,
    returns: Flow,
    run: ({ client }, { q }) => flowOf(client, matcherOf(q)),
  }),
  endpoint({
    method: 'GET',
    path: '/api/journal',
    doc: "Returns the newest events of the brokers' journals, as lines of text.",
    fields: {
      q: FILTER,
      kinds: optional('string', 'all (the default), changes for all but records and commits, or refusals.'),
      limit: optional('integer', `At most so many events, up to ${MAX_EVENTS}; default ${DEFAULT_EVENTS}.`),
    },
    readsAll: true,
    returns: Journal,
    run: async ({ client }, { q, kinds = 'all', limit = DEFAULT_EVENTS }) => {
      if (limit < 1 || limit > MAX_EVENTS) throw new HttpError(400, `limit must be from 1 to ${MAX_EVENTS}.`)
      const shown = oneOfTexts('kinds', kinds, ['all', 'changes', 'refusals'])
      const journal = (await JournalTail.of(client)).newest(shown, matcherOf(q), limit)
      const down = (await clusterInfo(client)).brokers.filter(({ isFenced }) => isFenced)
      const missing = down.map(({ id }) => `Events of broker ${id} may be missing, since it is down.`)
      return { ...journal, unchecked: [...journal.unchecked, ...missing] }
    },
  }),
]
