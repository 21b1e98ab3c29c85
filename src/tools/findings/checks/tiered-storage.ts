import type { TieredPartition } from '../../../../protocol/observations.ts'
import type { LedTieredPartition, StoreEvidence } from '../../../../protocol/store-observations.ts'
import type { ClusterCommands } from '../../../base/advice.ts'
import { askStore, tieredPartitions } from '../../client/tiering.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { count, duration, listed, mebibytes, offsetRange } from '../words.ts'

/** A store that restarts, or throttles for a moment, is no finding. */
const FAILING_MS = 60_000
/** Large segments of many partitions may be due together. */
const SLOW_MS = 15 * 60_000
const RECENT_MS = 10 * 60_000

type Led = LedTieredPartition & { readonly nodeId: number }

export async function tieredStorage({ client, reporting, nowMs }: Survey): Promise<Finding[]> {
  const all = (await Promise.all(reporting.map((nodeId) => tieredPartitions(client, nodeId)))).flat()
  const stores = await Promise.all(reporting.map(async (nodeId) => ({ nodeId, store: await askStore(client, nodeId) })))
  const { commands } = client
  return [
    ...barredStore(stores, nowMs),
    ...storeAhead(all, commands),
    ...failedReads(all, nowMs, commands),
    ...uploadsBehind(all, nowMs),
  ]
}

const ADVICE = {
  foreign:
    'For tests, start an empty cluster with --restore --rehearse, which only reads the store. Take the store over only if the other cluster is gone for good.',
  restoring: 'Wait for the restore, or start its node with --restore again.',
  unusable: 'Correct the address of the store, or allow the credentials to list, get, put and delete its objects.',
}

function barredStore(
  all: readonly { nodeId: number; store: StoreEvidence | null | undefined }[],
  nowMs: number,
): Finding[] {
  const barred = all.flatMap(({ nodeId, store }) => (store?.problem ? { nodeId, ...store.problem } : []))
  const lasting = barred.filter(
    ({ kind, sinceMs, isRefused }) => kind !== 'unusable' || isRefused || nowMs - sinceMs >= FAILING_MS,
  )
  return [...Map.groupBy(lasting, ({ kind }) => kind)].map(([kind, brokers]) => ({
    kind: 'store-barred',
    severity: 'error',
    summary: 'Nothing is uploaded to tiered storage or deleted there, so all segments stay on the disks.',
    evidence: [`Broker ${listed(brokers.map(({ nodeId }) => nodeId))}: ${brokers[0]!.reason}.`],
    advice: ADVICE[kind],
  }))
}

function storeAhead(all: readonly Led[], commands: ClusterCommands): Finding[] {
  const ahead = all.flatMap(({ beyond, ...one }) => (beyond ? { ...one, ...beyond } : []))
  return [...Map.groupBy(ahead, ({ topic }) => topic)].map(([topic, partitions]) => {
    const { partition, start, end } = partitions[0]!
    return {
      kind: 'store-ahead',
      severity: 'error',
      summary: `Tiered storage has newer records of topic ${topic} than the brokers, in ${count(partitions.length, 'partition')}.`,
      evidence: [
        `Partition ${partition} ends before the stored ${offsetRange(start, end)}, which new records would get again.`,
      ],
      advice: '',
      command:
        `If these disks are an earlier copy of a cluster that is gone, run "${commands.takeOverStore()}" before clients write: ` +
        'the partitions then continue after the stored records. If this finding stays, start an empty cluster with --restore.',
      topic,
    }
  })
}

/** A client gets only an error code, which does not name the store. */
function failedReads(all: readonly Led[], nowMs: number, commands: ClusterCommands): Finding[] {
  const failed = all.flatMap(({ readFailure, ...one }) =>
    readFailure && nowMs - readFailure.atMs < RECENT_MS ? { ...one, ...readFailure } : [],
  )
  return [...Map.groupBy(failed, ({ topic }) => topic)].map(([topic, partitions]) => {
    const { nodeId, partition, offset, reason, atMs } = partitions[0]!
    return {
      kind: 'remote-read-failed',
      severity: 'error',
      summary: `Topic ${topic} could not be read from tiered storage in ${count(partitions.length, 'partition')}.`,
      evidence: [
        `Broker ${nodeId} failed at offset ${offset} of partition ${partition}, ${duration(nowMs - atMs)} ago: ${reason}.`,
      ],
      advice: 'Make the store available to the broker, or restore the object that is lost or damaged.',
      command: `"${commands.scrub()}" lists such objects.`,
      topic,
    }
  })
}

/** Finds the brokers whose segments have long been waiting for their upload, so that local retention cannot remove them. */
function uploadsBehind(all: readonly Led[], nowMs: number): Finding[] {
  const waitedMs = ({ waitingSinceMs = nowMs }: TieredPartition) => nowMs - waitingSinceMs
  const behind = all
    .filter((one) => waitedMs(one) >= (one.lastError === undefined ? SLOW_MS : FAILING_MS))
    .sort((one, other) => waitedMs(other) - waitedMs(one))
  return [...Map.groupBy(behind, ({ nodeId }) => nodeId)].map(([nodeId, partitions]) => {
    const total = (field: 'lagSegments' | 'lagBytes') => partitions.reduce((sum, one) => sum + one[field], 0)
    const error = partitions.find(({ lastError }) => lastError !== undefined)?.lastError
    return {
      kind: 'uploads-behind',
      severity: 'warning',
      summary: `Broker ${nodeId} falls behind with its uploads to tiered storage in ${count(partitions.length, 'partition')}.`,
      evidence: [
        `Its disk keeps ${count(total('lagSegments'), 'segment')} (${mebibytes(total('lagBytes'))}) of ` +
          `${listed(partitions.map(({ topic }) => topic))} that the store lacks.`,
        `The oldest has waited for ${duration(waitedMs(partitions[0]!))}.`,
        error === undefined ? 'No upload is failing.' : `The last attempt failed: ${error}.`,
      ],
      advice:
        error === undefined
          ? 'Raise remote.log.manager.copy.max.bytes.per.second, or give the broker a faster link to the store.'
          : 'Remove the cause before the disk fills. The uploads then resume by themselves.',
      nodeId,
    }
  })
}
