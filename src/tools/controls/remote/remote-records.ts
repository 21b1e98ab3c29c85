// Writes and reads the records of a broker in another process.

import { systemClock, systemTimers } from '../../../base/system/time.ts'
import { pause } from '../../../base/time.ts'
import { DEFAULT_TIMEOUT_MS, WaitTimeout } from '../../local-cluster/waits.ts'
import type { TypedDecoding } from '../../records/decode-parts.ts'
import { recordsToSend } from '../../records/given-records.ts'
import type { RecordJson } from '../../records/record-json.ts'
import type { MessageTest, MessageWaitOptions, ProducedRecord, StoredMessage } from '../controls.ts'
import type { Convert } from '../typed-topic.ts'
import { countOf, passes } from '../waits/message-waits.ts'
import { type ControlsAddress, callRoute } from './call-route.ts'
import { messageFromJson } from './message-json.ts'

const POLL_MS = 50

export interface RemoteTopic {
  readonly address: ControlsAddress
  readonly topic: string
  readonly format: 'records' | 'decoded-parts' | `${TypedDecoding}-parts`
  readonly convert?: Convert
}

export function produce(address: ControlsAddress, topic: string, given: unknown): Promise<ProducedRecord[]> {
  const records = recordsToSend(given, 'produce')
  return callRoute(address, 'POST /topics/{topic}/messages', [topic, records]) as Promise<ProducedRecord[]>
}

export async function messages(of: RemoteTopic, wait: MessageWaitOptions = {}): Promise<StoredMessage[]> {
  const { address, topic, format, convert } = of
  const records = await callRoute(address, 'GET /topics/{topic}/messages', [topic, { ...wait, format }])
  const found = (records as RecordJson[]).map(messageFromJson)
  return convert?.(found) ?? found
}

export async function waitForMessages(
  of: RemoteTopic,
  goal: number | MessageTest,
  options: MessageWaitOptions,
): Promise<StoredMessage[]> {
  const count = countOf(goal, options, of.convert ? [] : ['decode'])
  const { timeoutMs } = options
  const untilMs = systemClock.monotonicMs() + (timeoutMs ?? DEFAULT_TIMEOUT_MS)
  // If too few records come, the broker can say why.
  let all = await messages(of, { count, ...(timeoutMs !== undefined && { timeoutMs }) })
  if (typeof goal !== 'function') return all
  for (; ; all = await messages(of)) {
    const found = all.filter((message) => passes(goal, message))
    if (found.length >= count) return found
    if (systemClock.monotonicMs() >= untilMs)
      throw new WaitTimeout(
        `topic ${of.topic} has ${found.length} of ${count} records that pass the test (${all.length} in all)`,
      )
    await pause(systemTimers, POLL_MS)
  }
}
