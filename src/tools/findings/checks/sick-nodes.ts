import { type DamageEvidence, type DiskEvidence, stepBackCause } from '../../../../protocol/observations.ts'
import type { Finding } from '../finding.ts'
import { duration, mebibytes, withCommas } from '../words.ts'

/** A volume is reported when it holds writers for this share of the time, for this long. */
const LASTING = { share: 0.5, forMs: 30_000 }

/** Finds full and slow disks, and the broker that has stepped back. */
export const sickNodes = (nodes: readonly Pick<DamageEvidence, 'nodeId' | 'health'>[]): Finding[] => [
  ...nodes.flatMap(({ nodeId, health }) =>
    health.disks.flatMap((disk) => [...fullDisk(nodeId, disk), ...slowDisk(nodeId, disk), ...diskBehind(nodeId, disk)]),
  ),
  ...steppedBack(nodes),
]

function fullDisk(nodeId: number, { dir, isFull, usableBytes, reserveBytes }: DiskEvidence): Finding[] {
  if (!isFull) return []
  return [
    {
      kind: 'disk-full',
      severity: 'error',
      summary: `The disk of node ${nodeId} is full, and takes no records from producers.`,
      evidence: [
        `The volume of ${dir} has ${mebibytes(usableBytes)} free, and a reserve of ${mebibytes(reserveBytes)}.`,
      ],
      advice:
        'Free space on the volume, or lower odradek.disk.reserve.bytes. If topics fill it, delete records or lower their retention. Writes resume by themselves.',
      nodeId,
    },
  ]
}

function slowDisk(nodeId: number, { dir, slowMs, isStuck }: DiskEvidence): Finding[] {
  if (slowMs === undefined) return []
  const time = `${withCommas(slowMs)} ms`
  return [
    {
      kind: 'disk-slow',
      severity: 'warning',
      summary: `The disk of node ${nodeId} is ${isStuck ? 'stuck' : 'slow'}.`,
      evidence: [
        isStuck ? `A sync in ${dir} has waited for ${time}.` : `A small write and its sync in ${dir} take ${time}.`,
      ],
      advice: 'Check the device, its limit of operations per second, and what else uses it.',
      nodeId,
    },
  ]
}

function diskBehind(nodeId: number, { dir, pacing }: DiskEvidence): Finding[] {
  if (pacing === undefined || pacing.forMs < LASTING.forMs || pacing.heldMs < LASTING.share * pacing.forMs) return []
  const { forMs, heldMs, bytesPerSecond, writers } = pacing
  return [
    {
      kind: 'disk-behind',
      severity: 'warning',
      summary: `The disk of node ${nodeId} is slower than its writers, so the largest of them wait.`,
      evidence: [
        `The volume of ${dir} writes ${mebibytes(bytesPerSecond)} a second.`,
        `For ${duration(forMs)} it has held writers ${Math.round((100 * heldMs) / forMs)}% of the time.`,
        ...writers.map((writer) => `It holds ${writer}.`),
      ],
      advice:
        'A backfill or a new replica needs no action. For a lasting load, compress the records, or add brokers or faster volumes.',
      nodeId,
    },
  ]
}

/** Every broker knows who has stepped back, so that broker itself need not answer. */
function steppedBack(nodes: readonly Pick<DamageEvidence, 'nodeId' | 'health'>[]): Finding[] {
  const [found] = nodes.flatMap(({ health }) => health.steppedBack ?? [])
  if (found === undefined) return []
  const { brokerId: nodeId, reason } = found
  const suspect = reason === 'unreachable' ? 'the network to the inter-broker listener' : 'the disk'
  return [
    {
      kind: 'stepped-back',
      severity: 'warning',
      summary: `Broker ${nodeId} has stepped back: ${stepBackCause(found)}.`,
      evidence: ['It leads only partitions that no other replica can take, and has left the ISRs that can spare it.'],
      advice: `Check ${suspect} of broker ${nodeId}. It gets its partitions back when it has recovered.`,
      nodeId,
    },
  ]
}
