// A broker without an active controller keeps requests waiting, and gives no reason. So a command that waits looks at
// the cluster through a second client, and says what it waits for.

import { ErrorCode } from '../../../../protocol/errors.ts'
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import type { Timer, Timers } from '../../../base/time.ts'
import type { Client } from '../../../tools/client/client.ts'
import { NotOffered } from '../../../tools/client/client-error.ts'
import { brokersAt } from '../../../tools/client/cluster-info.ts'
import { observationsAt, observationsOf } from '../../../tools/client/observations.ts'
import { errorCodeOf } from '../../../tools/client/retry.ts'
import type { ClusterState } from '../../../tools/findings/cluster-state.ts'
import { warn } from './progress.ts'

const SLOW_MS = 1200
const LOOK_MS = 1500
/** The pause between two looks doubles, so that a command that is slow for another reason costs the cluster little. */
const PAUSE_MS = { first: 500, most: 8000 }

export interface Outage extends Pick<ClusterState, 'voters' | 'brokers' | 'down' | 'silent'> {
  readonly text: string
}

export class ControllerWatch {
  /** Set if the last look has found no active controller. */
  outage: Outage | undefined
  /** Called after each look that has found no active controller. */
  onOutage: ((outage: Outage) => void) | undefined
  readonly #timers: Timers
  readonly #connect: (timeoutMs: number) => Promise<Client>
  readonly #slow = new Set<Promise<unknown>>()
  #client: Client | undefined
  #pause: Timer | undefined
  #pauseMs = PAUSE_MS.first
  #looking: Promise<void> | undefined
  #isBusy = false
  #isClosed = false

  constructor(timers: Timers, connect: (timeoutMs: number) => Promise<Client>) {
    this.#timers = timers
    this.#connect = connect
  }

  readonly onRequest = (response: Promise<unknown>): void => {
    const timer = this.#timers.after(SLOW_MS, () => {
      this.#slow.add(response)
      void this.watch()
    })
    const end = () => {
      timer.cancel()
      this.#slow.delete(response)
    }
    response.then(end, end)
  }

  /** Looks for the controller now, and again for as long as a request is slow or the controller is missing. */
  async watch(): Promise<void> {
    if (this.#isBusy) return
    this.#isBusy = true
    await this.look()
    if (this.#isClosed) return
    this.#pause = this.#timers.after(this.outage ? PAUSE_MS.first : this.#pauseMs, () => {
      this.#isBusy = false
      if (this.outage || this.#slow.size > 0) void this.watch()
    })
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS.most)
  }

  /** Looks for the controller once, and warns if it has gone. */
  look(): Promise<void> {
    this.#looking ??= this.#findOutage().then((outage) => {
      this.#looking = undefined
      if (this.#isClosed) return
      if (outage && !this.outage) warn(outage.text)
      this.outage = outage
      if (outage) this.onOutage?.(outage)
    })
    return this.#looking
  }

  async #findOutage(): Promise<Outage | undefined> {
    try {
      if (this.#isClosed) return undefined
      this.#client ??= await this.#connect(2 * LOOK_MS)
      const mayLackLeader = !this.#isClosed && (await this.#mayLackLeader(this.#client))
      if (mayLackLeader === undefined) return await outageAtBootstrap(this.#client)
      if (!mayLackLeader) return undefined
      const { clusterState } = await import('../../../tools/findings/cluster-state.ts')
      const state = await clusterState(this.#client, { withinMs: LOOK_MS })
      const found = state.findings.find(({ kind }) => kind === 'no-quorum')
      return found && { ...state, text: `${found.summary} ${found.evidence[0]} ${found.advice}` }
    } catch (error) {
      // The command's own requests report a cluster that cannot be reached.
      if (error instanceof ExpectedError || this.#isClosed) return undefined
      warn(`cannot check whether the cluster has a controller: ${error}`)
      this.outage = undefined
      this.close()
      return undefined
    } finally {
      if (this.#isClosed) void this.#client?.close()
    }
  }

  /**
   * Asks the quickest broker for its quorum leader, which is far cheaper than the state of the cluster. Returns undefined
   * if no broker in the metadata answers.
   */
  async #mayLackLeader(client: Client): Promise<boolean | undefined> {
    await client.topics([])
    const ask = (id: number) =>
      observationsOf(client, id, 'node').then(
        ({ quorum }) => quorum.leaderId < 0,
        (error) => {
          // Repeated denials would alert the operator.
          if (errorCodeOf(error) === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) this.close()
          if (error instanceof NotOffered) return true
          throw error
        },
      )
    return Promise.any([...client.brokers.keys()].map(ask)).catch(() => (this.#isClosed ? false : undefined))
  }

  close(): void {
    this.#isClosed = true
    this.#pause?.cancel()
    void this.#client?.close()
  }
}

/**
 * Asks the bootstrap server itself. The metadata lacks it while it is fenced, and its advertised address may not be
 * reachable from here. Its id is unknown, so each registered one is tried.
 */
async function outageAtBootstrap(client: Client): Promise<Outage | undefined> {
  const brokers = (await brokersAt(client, client)).map(({ id }) => id)
  const ask = async (id: number) => ({ id, ...(await observationsAt(client, id, 'node')).quorum })
  const answer = await Promise.any(brokers.map(ask)).catch(() => undefined)
  if (answer === undefined || answer.leaderId >= 0) return undefined
  const { id, voters } = answer
  const text = `The cluster has no active controller: none answers broker ${id}. The metadata quorum has the voters ${voters.join(', ')}. Start them, and check the network between the nodes.`
  return { voters, brokers, down: [], silent: [], text }
}

/** Returns whether no election can succeed without the voters for which `isMissing` is true. */
export const lacksMajority = ({ voters }: Outage, isMissing: (id: number) => boolean): boolean =>
  voters.length > 0 && 2 * voters.filter(isMissing).length >= voters.length
