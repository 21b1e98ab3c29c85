// Writes and reads the records of a broker in another process.

import { systemClock, systemTimers } from '../../../base/system/time.ts'
import { fromTemporal } from '../../../base/temporal.ts'
import { pause } from '../../../base/time.ts'
import { DEFAULT_TIMEOUT_MS, WaitTimeout } from '../../local-cluster/waits.ts'
import type { TypedDecoding } from '../../records/decode-parts.ts'
import { recordsToSend } from '../../records/given-records.ts'
import type { RecordJson } from '../../records/record-json.ts'
import type { MessageTest, MessageWaitOptions, ProducedRecord, ReadOptions, StoredMessage } from '../controls.ts'
import type { Convert, TopicSettings } from '../typed-topic.ts'
import { passes } from '../waits/awaited-records.ts'
import { countOf, recordsText, wantsLatest } from '../waits/message-waits.ts'
import { type ControlsAddress, callRoute } from './call-route.ts'
import { messageFromJson } from './message-json.ts'

const POLL_MS = 50

export interface RemoteTopic {
  readonly address: ControlsAddress
  readonly topic: string
  readonly format: 'records' | 'decoded-parts' | `${TypedDecoding}-parts`
  readonly convert?: Convert
}

export function produce(
  address: ControlsAddress,
  topic: string,
  given: unknown,
  create?: TopicSettings,
): Promise<ProducedRecord[]> {
  const records = recordsToSend(given, 'produce')
  return callRoute(address, 'POST /topics/{topic}/messages', [topic, records, { create }]) as Promise<ProducedRecord[]>
}

async function converted({ convert }: RemoteTopic, records: unknown): Promise<StoredMessage[]> {
  const found = (records as RecordJson[]).map(messageFromJson)
  return convert?.(found) ?? found
}

const read = (of: RemoteTopic, route: string, fields: object): Promise<unknown> =>
  callRoute(of.address, route, [of.topic, { ...fields, format: of.format }])

export async function messages(of: RemoteTopic, options: ReadOptions): Promise<StoredMessage[]> {
  const latest = wantsLatest(options, of.convert ? [] : ['decode']) || undefined
  return converted(of, await read(of, 'GET /topics/{topic}/messages', { latest }))
}

export async function waitForMessages(
  of: RemoteTopic,
  goal: number | MessageTest,
  options: MessageWaitOptions,
): Promise<StoredMessage[]> {
  const count = countOf(goal, options, of.convert ? [] : ['decode'])
  const { latest, signal } = options
  const timeoutMs = fromTemporal('timeoutMs', 'duration', options.timeoutMs)
  const untilMs = systemClock.monotonicMs() + (timeoutMs ?? DEFAULT_TIMEOUT_MS)
  // If too few records come, the broker can say why.
  let all = await converted(of, await read(of, 'GET /topics/{topic}/messages', { count, timeoutMs, latest, signal }))
  if (typeof goal !== 'function') return all
  const matching = (some: StoredMessage[]) => some.filter((message) => passes(goal, message))
  let [found, cursor, isWhole] = [matching(all), undefined as number | undefined, true]
  for (;;) {
    const mustEnd = found.length >= count || systemClock.monotonicMs() >= untilMs
    if (mustEnd && isWhole) break
    // Only a whole read has the order of `messages`, and lacks what has been removed or replaced.
    if (mustEnd) cursor = undefined
    else await pause(systemTimers, POLL_MS)
    signal?.throwIfAborted()
    const changes = (await read(of, 'GET /topics/{topic}/changes', { cursor, latest })) as Changes
    const added = await converted(of, changes.records)
    ;({ cursor, isWhole } = changes)
    all = isWhole ? added : all.concat(added)
    // A predicate may compare with a variable that the test has set since.
    found = isWhole || added.length === 0 ? matching(all) : found.concat(matching(added))
  }
  if (found.length >= count) return found
  throw new WaitTimeout(
    `topic ${of.topic} has ${found.length} of ${count} ${recordsText(latest)} that pass the test (${all.length} in all)`,
  )
}

interface Changes {
  readonly cursor: number
  readonly isWhole: boolean
  readonly records: readonly RecordJson[]
}
