const LOG = 'src/log/log-state.ts'
const PARTITION = 'src/replica/partition.ts'
const REMOTE = 'src/replica/isr/remote-replica.ts'
const FETCH = 'src/replica/serve/fetch.ts'
const ACCESS = 'src/api/fetch-authorization.ts'

/** The name, the file, and a text of that file in which the part to remove stands between « and ». */
const NOTICES = [
  ['log-start', LOG, '#logStartOffset = offset\n    «this.onChange?.()»'],
  ['log-end', LOG, '#logEndOffset = offset\n    «this.onChange?.()»'],
  ['high-watermark', LOG, '#clamp(offset)\n    «this.onChange?.()»'],
  ['epochs', 'src/log/leader-epochs.ts', '«this.onChange?.()»'],
  ['metadata', PARTITION, '«this.#changed()»\n    return newEpoch'],
  ['isr', PARTITION, 'decision.partitionEpoch\n    «this.#changed()»'],
  ['end', PARTITION, 'this.#state = state\n    «this.#changed()»'],
  ['move', PARTITION, 'this.#attachLog()\n    «this.#changed()»'],
  ['moved-log', PARTITION, '«this.#attachLog()»\n    this.#changed()'],
  ['request', 'src/replica/serve/fetch-entry.ts', '«this.makeDue()»'],
  ['late-fetch', REMOTE, '«this.#quiet?.makeDue()»\n    if ('],
  ['added-lag', REMOTE, '«this.#quiet?.makeDue()»\n    this.#lastCaughtUpMs = ms'],
  ['replica-id', FETCH, '[«replicaId, »'],
  ['replica-epoch', FETCH, '[replicaId, «replicaEpoch, »'],
  ['version', FETCH, '«apiVersion, »this.#rackId'],
  ['rack', FETCH, '«this.#rackId, »brokers]'],
  ['brokers', FETCH, '«, brokers»]'],
  ['cluster-acl', ACCESS, '[«isAllowed»]'],
  ['topic-acl', ACCESS, '[«acls, »'],
  ['principal', ACCESS, '[acls, «principal, »'],
  ['address', ACCESS, '«, remote.host»]'],
] as const

/** Each bug removes one way in which a fetch session learns of a change (ADR 33). */
export const MISSING_NOTICES = NOTICES.map(([name, file, text]) => ({
  name: `session-misses-${name}`,
  tests: ['test/replica/serve/fetch-set.test.ts'],
  patches: [{ file, find: text.replace(/[«»]/g, ''), replace: text.replace(/«.*»/, '') }],
}))
