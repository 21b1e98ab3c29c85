/** The nodes of a cluster in one process. */
export interface ClusterLayout {
  /** The number of brokers. Their ids are 1 to N. */
  readonly brokers: number
  /** The number of nodes that are only controllers. With 0, each broker is also a controller. */
  readonly controllers: number
}

/** The id of the first node that is only a controller, as in Apache Kafka's test kit. */
export const FIRST_CONTROLLER_ID = 3000
export const MAX_CONTROLLERS = 9

export const isOwnController = (id: number): boolean =>
  id >= FIRST_CONTROLLER_ID && id < FIRST_CONTROLLER_ID + MAX_CONTROLLERS

export const nodeIdsOf = ({ brokers, controllers }: ClusterLayout): number[] => [
  ...Array.from({ length: brokers }, (_, i) => 1 + i),
  ...Array.from({ length: controllers }, (_, i) => FIRST_CONTROLLER_ID + i),
]

export const flagsOf = ({ brokers, controllers }: ClusterLayout): string =>
  `--brokers ${brokers}${controllers === 0 ? '' : ` --controllers ${controllers}`}`
