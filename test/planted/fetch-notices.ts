const LOG = 'src/log/state/log-state.ts'
const PARTITION = 'src/replica/partition.ts'
const REMOTE = 'src/replica/isr/remote-replica.ts'
const FETCH = 'src/replica/serve/fetch.ts'
const ACCESS = 'src/api/fetch-authorization.ts'
const SCHEDULE = 'src/replica/follow/fetch-schedule.ts'
const FETCHER = 'src/replica/follow/fetcher.ts'

/** The name, the file, and a text of that file in which the part to remove stands between « and ». */
const NOTICES = [
  ['log-start', LOG, '#logStartOffset = offset\n    «this.onChange?.()»'],
  ['log-end', LOG, '#logEndOffset = offset\n    «this.onChange?.()»'],
  ['high-watermark', LOG, '#clamp(offset)\n    «this.onChange?.()»'],
  ['epochs', 'src/log/state/side-files/leader-epochs.ts', '«this.onChange?.()»'],
  ['metadata', PARTITION, '«this.#changed()»\n    return newEpoch'],
  ['isr', PARTITION, 'decision.partitionEpoch\n    «this.#changed()»'],
  ['end', PARTITION, 'this.#state = state\n    «this.#changed()»'],
  ['deletion', PARTITION, 'topicDeleted(): void {\n    «this.#changed()»'],
  ['move', PARTITION, 'this.#attachLog()\n    «this.#changed()»'],
  ['moved-log', PARTITION, '«this.#attachLog()»\n    this.#changed()'],
  ['stable-offsets', PARTITION, '«this.#stableOffsets = undefined»'],
  ['request', 'src/replica/serve/fetch-entry.ts', '«this.makeDue()»'],
  ['late-fetch', REMOTE, '«this.#quiet?.makeDue()»\n    if ('],
  ['added-lag', REMOTE, '«this.#quiet?.makeDue()»\n    this.#lastCaughtUpMs = ms'],
  ['replica-id', FETCH, '[«replicaId, »'],
  ['replica-epoch', FETCH, '[replicaId, «replicaEpoch, »'],
  ['version', FETCH, '«apiVersion, »hasSteppedBack'],
  ['step-back', FETCH, '«hasSteppedBack, »this.#rackId'],
  ['rack', FETCH, '«this.#rackId, »brokers]'],
  ['brokers', FETCH, '«, brokers»]'],
  ['cluster-acl', ACCESS, '[«isAllowed»]'],
  ['topic-acl', ACCESS, '[«acls, »'],
  ['principal', ACCESS, '[acls, «principal, »'],
  ['address', ACCESS, '«, remote.host»]'],
] as const

const FOLLOWER_NOTICES = [
  ['partition', PARTITION, '«if (!this.isLeader) this.#context.changed?.(this)»'],
  ['config', PARTITION, 'future.log.config = config\n    «this.#changed()»'],
  ['addition', SCHEDULE, 'this.moveToEnd(state)\n    «this.changed(state.partition)»'],
  ['removal', SCHEDULE, '«this.changed(partition)»'],
  ['end-of-hold', SCHEDULE, '#holds.delete(state)\n      «this.changed(state.partition)»'],
  ['backoff', SCHEDULE, 'endMs)\n    «this.changed(state.partition)»'],
  ['end-of-backoff', SCHEDULE, '#backoffs.delete(state)\n        «this.changed(state.partition)»'],
  ['answer', FETCHER, '«this.#schedule.changed(state.partition)»'],
  ['throttle', FETCHER, '«if (quota.appliesTo(partition, lag)) schedule.changed(partition)»'],
] as const

const bugsOf = (side: string, test: string, notices: readonly (readonly [string, string, string])[]) =>
  notices.map(([name, file, text]) => ({
    name: `${side}-misses-${name}`,
    tests: [test],
    patches: [{ file, find: text.replace(/[«»]/g, ''), replace: text.replace(/«.*»/, '') }],
  }))

/** Each bug removes one way in which a fetch session or a follower learns of a change (ADR 33). */
export const MISSING_NOTICES = [
  ...bugsOf('session', 'test/replica/serve/fetch-set.test.ts', NOTICES),
  ...bugsOf('follower', 'test/replica/follow/fetch-schedule.test.ts', FOLLOWER_NOTICES),
]
