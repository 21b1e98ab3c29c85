import type { DiskEvidence } from '../../../protocol/observations.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import { setUrgent } from '../../base/system/spare-thread.ts'
import type { Volume } from '../../log/shared/space/volume.ts'
import type { NodeResources } from '../node-resources.ts'
import { DiskProbe } from './disk-probe.ts'

const SPACE_CHECK_MS = 1000
/** The reserve file is written after the start, and in parts with pauses between them. */
const REFILL = { firstMs: 200, pauseMs: 5 }
/** The interval and the window of the probes, in units of `odradek.step.back.delay.ms`. */
const PROBES = { interval: 1 / 3, window: 3 }

/** Watches the free space and the speed of a node's data directories. */
export class DiskWatch {
  readonly #resources: NodeResources
  readonly #tasks: Scheduler
  readonly #probes: readonly DiskProbe[]

  constructor(resources: NodeResources) {
    const { system, live, logs } = resources
    this.#resources = resources
    this.#tasks = new Scheduler(system.timers)
    const windowMs = PROBES.window * live.values['odradek.step.back.delay.ms']
    const options = { system, tasks: this.#tasks, logger: logs.environment.logger, windowMs }
    this.#probes = logs.environment.volumes.all.map((volume) => new DiskProbe(volume, options))
  }

  /** The probes of the directories that have not failed. */
  get probes(): DiskProbe[] {
    const { dirs } = this.#resources.logs
    return this.#probes.filter(({ volume }) => dirs.every(({ path, isOnline }) => isOnline || path !== volume.dir))
  }

  get evidence(): DiskEvidence[] {
    return this.probes.map(
      ({ volume: { dir, isFull, usableBytes, reserveBytes, writeBack }, isSlow, isStuck, lowMs }) => {
        const pacing = writeBack?.pacer.evidence
        return {
          dir,
          isFull,
          usableBytes,
          reserveBytes,
          isStuck,
          ...(isSlow && { slowMs: lowMs }),
          ...(pacing && { pacing }),
        }
      },
    )
  }

  /** @param checked called after each check of the free space */
  start(checked: () => void): void {
    const { live, logs, quorum, setup } = this.#resources
    for (const { volume } of this.#probes) volume.dropUnwantedFile()
    const checkSpace = async () => {
      for (const { volume } of this.probes) this.#check(volume)
      for (const { volume } of this.#probes) volume.writeBack?.pacer.releaseUnwanted()
      // A node alone has no election or session to lose, and saves the memory of the thread.
      const hasPeers = quorum.voters.length > 1 || quorum.loader.image.cluster.brokers.size > 1
      setUrgent(quorum.log.dir, hasPeers && !setup.temporary)
      checked()
      await logs.freeSpace()
      return false
    }
    this.#tasks.everyAsync(SPACE_CHECK_MS, checkSpace, REFILL.firstMs)
    // Nodes in one process share their disk, so there is nothing to compare.
    if (!live.values['odradek.step.back.enable'] || (setup.nodesInProcess ?? 1) > 1) return
    this.#tasks.every(PROBES.interval * live.values['odradek.step.back.delay.ms'], () => {
      for (const probe of this.probes) probe.poll(quorum.loader.image.cluster.brokers.size > 1)
    })
  }

  #check(volume: Volume): void {
    volume.check()
    if (volume.refill()) this.#tasks.after(REFILL.pauseMs, () => this.#check(volume))
  }

  close(): void {
    this.#tasks.stop()
    setUrgent(this.#resources.quorum.log.dir, false)
  }
}
