import { type HealthEvidence, stepBackCause } from '../../../protocol/observations.ts'
import type { NodeComponents } from '../node-components.ts'

export type HealthParts = Pick<NodeComponents, 'disks' | 'broker' | 'tls' | 'connectors'>

export const healthOf = ({ disks, broker, tls, connectors }: HealthParts): HealthEvidence => ({
  names: connectors.names.evidence,
  certificates: tls?.certificates,
  disks: disks.evidence,
  steppedBack: broker?.health.steppedBack ?? undefined,
})

/** Describes what is wrong with a node, for `GET /health`. */
export const problemsOf = (nodeId: number, { disks, steppedBack }: HealthEvidence): string[] => [
  ...disks.flatMap(({ dir, isFull }) => (isFull ? `the disk of ${dir} is full` : [])),
  ...disks.flatMap(({ dir, slowMs, isStuck }) => (slowMs ? `the disk of ${dir} is ${isStuck ? 'stuck' : 'slow'}` : [])),
  ...(steppedBack?.brokerId === nodeId ? [`the broker has stepped back: ${stepBackCause(steppedBack)}`] : []),
]
