import type { Observations } from '../../../protocol/observation-requests.ts'
import { parseStoreTask } from '../../../protocol/store-observations.ts'
import { askDamage, parseVoters, scrub } from './damage.ts'
import { anyText, type Extension, extension } from './extension.ts'
import { askStore, runStoreTask } from './store.ts'

/**
 * The requests that travel inside DescribeConfigs. A node that is only a controller has no observer, and answers only
 * `damage` and `scrub`.
 */
export const EXTENSIONS: { readonly [Question in keyof Observations]: Extension<Observations[Question]> } = {
  clients: extension({
    right: 'DESCRIBE_CONFIGS',
    decode: anyText,
    answer: (_, { services, may }) => services.observer?.clients(may),
  }),
  requests: extension({
    right: 'DESCRIBE_CONFIGS',
    decode: anyText,
    answer: (clientId, { services, may }) => services.observer?.requests(clientId, may),
  }),
  events: extension({
    right: 'DESCRIBE_CONFIGS',
    decode: anyText,
    answer: (groupId, { services, may }) => services.observer?.events(groupId, may),
  }),
  journal: extension({
    right: 'DESCRIBE_CONFIGS',
    decode(text) {
      const [isValid, journalId = '', revision = 0] = /^(?:([\w-]+)\/(\d{1,15}))?$/.exec(text) ?? []
      return isValid === undefined ? undefined : { journalId, revision: Number(revision) }
    },
    answer: (cursor, { services, may }) => services.journal?.page(cursor, may),
  }),
  evidence: extension({
    right: 'DESCRIBE_CONFIGS',
    decode: anyText,
    answer: (_, { services, may }) => services.observer?.evidence(may),
  }),
  node: extension({
    right: 'DESCRIBE_CONFIGS',
    decode: anyText,
    answer: (_, { services, may }) => services.observer?.node(may),
  }),
  trends: extension({
    right: 'DESCRIBE_CONFIGS',
    decode: anyText,
    answer: (topic, { services, may }) => services.observer?.trends(topic, may),
  }),
  damage: extension({ right: 'DESCRIBE_CONFIGS', onlyAlone: true, decode: parseVoters, answer: askDamage }),
  scrub: extension({ right: 'ALTER', onlyAlone: true, decode: parseVoters, answer: scrub }),
  reach: extension({
    right: 'DESCRIBE_CONFIGS',
    onlyAlone: true,
    decode: parseVoters,
    answer: (ids, { services }) => services.unreachableBrokers?.(ids),
  }),
  tiering: extension({
    right: 'DESCRIBE_CONFIGS',
    decode: anyText,
    answer: (text, { services, may }) => (text === '' ? services.observer?.tiering(may) : undefined),
  }),
  store: extension({
    right: 'DESCRIBE_CONFIGS',
    onlyAlone: true,
    decode: anyText,
    answer: (_, caller) => askStore(caller),
  }),
  storeTask: extension({ right: 'ALTER', onlyAlone: true, decode: parseStoreTask, answer: runStoreTask }),
}
