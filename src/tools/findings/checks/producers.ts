import { FIRST_DELIVERY_ADVICE } from '../../../../protocol/remedies.ts'
import { CLI_CLIENT_ID } from '../../../clients/identity.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { clientSubject, duration, listed } from '../words.ts'

/** Finds clients that open a new connection for each Produce request. */
export function singleUseProducers({ clients, nowMs }: Survey): Finding[] {
  // Each run of `odradek produce` has to create its own producer.
  const found = clients.filter(({ singleUse, clientId }) => singleUse && clientId !== CLI_CLIENT_ID)
  return Array.from(
    Map.groupBy(found, ({ clientId }) => clientId),
    ([clientId, [client]]) => {
      const { connections, withinMs, atMs } = client!.singleUse!
      return {
        kind: 'producer-per-record',
        severity: 'warning',
        summary: `${clientSubject(clientId)} creates a new producer for each send.`,
        evidence: [
          `It sent ${connections} Produce requests in a row within ${duration(Math.max(withinMs, 1000))}, each on a new connection.`,
          `The last of them came from ${client!.host} ${duration(nowMs - atMs)} ago.`,
        ],
        advice:
          'Create one producer when the application starts, and share it. Each new producer connects, logs in and ' +
          'fetches metadata, and cannot batch records.',
        clientId,
      }
    },
  )
}

/** Finds producers whose record timestamps are seconds since 1970, where Kafka expects milliseconds. */
export function timestampsInSeconds({ clients, topics }: Survey): Finding[] {
  const writes = clients.flatMap(({ clientId, writes }) =>
    writes.flatMap(({ topic, inSeconds }) => (inSeconds && topics.has(topic) ? { clientId, topic, inSeconds } : [])),
  )
  return [...Map.groupBy(writes, ({ topic, clientId }) => `${topic} ${clientId}`).values()].map(([write]) => {
    const { clientId, topic, inSeconds } = write!
    const dayOf = (ms: number) => new Date(ms).toISOString().slice(0, 10)
    return {
      kind: 'timestamps-in-seconds',
      severity: 'warning',
      summary: `${clientSubject(clientId)} writes records to topic ${topic} with timestamps in seconds.`,
      evidence: [
        `The timestamp ${inSeconds} is ${dayOf(inSeconds)} for Kafka, which counts milliseconds. In seconds it is ${dayOf(1000 * inSeconds)}.`,
        'Retention by time takes such records for decades old, and can delete them at its next check.',
      ],
      advice: 'Multiply the timestamps by 1000, or leave them out, so that the producer uses the current time.',
      clientId,
      topic,
    }
  })
}

/** Notes the clients that have kept a batch only because of the guard of first batches (ADR 42). */
export const savedFirstBatches = ({ savedBatches }: Survey): Finding[] =>
  Array.from(
    Map.groupBy(savedBatches, ({ clientId }) => clientId),
    ([clientId, saved]) => ({
      kind: 'first-batch-saved',
      severity: 'warning',
      isNote: true,
      summary:
        `${clientSubject(clientId)} has sent a batch that would have overtaken its first batch for a partition of ` +
        `${listed([...new Set(saved.map(({ topic }) => topic))])}. The broker has prevented that, but Apache Kafka 4.4 can lose the first batch.`,
      evidence: [],
      advice: FIRST_DELIVERY_ADVICE,
      clientId,
    }),
  )
