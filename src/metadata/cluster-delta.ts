import { assert } from '../base/assert.ts'
import type { BrokerImage, ClusterImage, ControllerImage, VersionRange } from './image.ts'
import type { RecordValue } from './record.ts'

/** Values of the fields Fenced and InControlledShutdown in BrokerRegistrationChangeRecord. */
export const FLAG = { OFF: -1, UNCHANGED: 0, ON: 1 } as const

/** The brokers and controllers that were registered, changed or removed since the previous metadata image. */
export class ClusterDelta {
  readonly #image: ClusterImage
  readonly #brokers = new Map<number, BrokerImage | null>()
  readonly #controllers = new Map<number, ControllerImage | null>()

  constructor(image: ClusterImage) {
    this.#image = image
  }

  /** Maps the id of each changed broker to its new state, or to null if the broker was removed. */
  get brokers(): ReadonlyMap<number, BrokerImage | null> {
    return this.#brokers
  }

  get controllers(): ReadonlyMap<number, ControllerImage | null> {
    return this.#controllers
  }

  registerBroker(record: RecordValue<'RegisterBrokerRecord'>): void {
    this.#brokers.set(record.brokerId, {
      id: record.brokerId,
      epoch: Number(record.brokerEpoch),
      incarnationId: record.incarnationId,
      endpoints: record.endPoints,
      features: rangesOf(record.features),
      rack: record.rack,
      fenced: record.fenced,
      inControlledShutdown: record.inControlledShutdown,
      logDirs: record.logDirs,
      cordonedLogDirs: record.cordonedLogDirs ?? [],
      ...(record.maxReplicas >= 0 && { maxReplicas: record.maxReplicas }),
    })
  }

  unregisterBroker({ brokerId, brokerEpoch }: RecordValue<'UnregisterBrokerRecord'>): void {
    this.#registered(brokerId, brokerEpoch)
    this.#brokers.set(brokerId, null)
  }

  changeRegistration(record: RecordValue<'BrokerRegistrationChangeRecord'>): void {
    const { brokerId, brokerEpoch, fenced, inControlledShutdown, logDirs, cordonedLogDirs } = record
    const old = this.#registered(brokerId, brokerEpoch)
    this.#brokers.set(brokerId, {
      ...old,
      fenced: fenced === FLAG.UNCHANGED ? old.fenced : fenced === FLAG.ON,
      inControlledShutdown: inControlledShutdown === FLAG.ON || old.inControlledShutdown,
      logDirs: logDirs.length === 0 ? old.logDirs : logDirs,
      cordonedLogDirs: cordonedLogDirs ?? old.cordonedLogDirs,
      ...(record.maxReplicas >= 0 && { maxReplicas: record.maxReplicas }),
    })
  }

  /** Applies a FenceBrokerRecord or an UnfenceBrokerRecord. These records are written only below metadata.version 6. */
  setFenced(brokerId: number, brokerEpoch: bigint, fenced: boolean): void {
    this.#brokers.set(brokerId, { ...this.#registered(brokerId, brokerEpoch), fenced })
  }

  registerController(record: RecordValue<'RegisterControllerRecord'>): void {
    this.#controllers.set(record.controllerId, {
      id: record.controllerId,
      incarnationId: record.incarnationId,
      endpoints: record.endPoints,
      features: rangesOf(record.features),
    })
  }

  unregisterController({ controllerId }: RecordValue<'UnregisterControllerRecord'>): void {
    const changed = this.#controllers.get(controllerId)
    const controller = changed === undefined ? this.#image.controllers.get(controllerId) : changed
    assert(controller, `record for controller ${controllerId}, which is not registered`)
    this.#controllers.set(controllerId, null)
  }

  apply(): ClusterImage {
    if (this.#brokers.size === 0 && this.#controllers.size === 0) return this.#image
    return {
      brokers: changed(this.#image.brokers, this.#brokers),
      controllers: changed(this.#image.controllers, this.#controllers),
    }
  }

  #registered(brokerId: number, brokerEpoch: bigint): BrokerImage {
    const changed = this.#brokers.get(brokerId)
    const broker = changed === undefined ? this.#image.brokers.get(brokerId) : changed
    assert(broker, `record for broker ${brokerId}, which is not registered`)
    assert(
      BigInt(broker.epoch) === brokerEpoch,
      `record for broker ${brokerId} has epoch ${brokerEpoch}, expected ${broker.epoch}`,
    )
    return broker
  }
}

/**
 * Returns a copy of the map `nodes` with `changes` applied. A change of null removes that node. The result is sorted by
 * id, so that equal metadata images iterate in the same order.
 */
function changed<T>(nodes: ReadonlyMap<number, T>, changes: ReadonlyMap<number, T | null>): ReadonlyMap<number, T> {
  if (changes.size === 0) return nodes
  const merged = new Map<number, T | null>([...nodes, ...changes])
  const present = [...merged].filter((entry): entry is [number, T] => entry[1] !== null)
  return new Map(present.sort(([one], [other]) => one - other))
}

const rangesOf = (
  features: readonly { name: string; minSupportedVersion: number; maxSupportedVersion: number }[],
): ReadonlyMap<string, VersionRange> =>
  new Map(
    features
      .map(({ name, minSupportedVersion: min, maxSupportedVersion: max }) => [name, { min, max }] as const)
      .sort(([one], [other]) => (one < other ? -1 : 1)),
  )
