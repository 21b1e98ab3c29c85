// This is all that a start loads of the narrator.
import type { Logger } from '../../../base/logger.ts'
import type { BrokerConfig } from '../../../node/config/config.ts'
import type { Node } from '../../../node/node.ts'
import type { ProcessOptions } from '../process.ts'
import type { ProcessShutdown } from '../process-shutdown.ts'
import type { NodeAddresses } from '../ready-line.ts'
import { lull, SAMPLE_MS } from './lull.ts'
import type { Narrator } from './narrator.ts'

/** Loading the narrator must not delay the first requests of a client. */
const FIRST_ROUND_MS = 500

/** The nodes of this process, once they are ready. */
export interface Stage {
  nodes(): readonly Node[]
  readonly addresses: readonly NodeAddresses[]
  /** Whether the cluster has nodes in other processes. */
  readonly hasOthers: boolean
  readonly config: BrokerConfig
  readonly options: Pick<ProcessOptions, 'owned' | 'isBesideCommand' | 'clientDir'>
  readonly logger: Logger
  readonly end: ProcessShutdown
  /** Calls `listener` each time that the controls have restarted the only node, which then has a new journal. */
  afterRestart?(listener: () => void): void
}

/** Tells `listener`, in place of an earlier one, the kind of each fact that a broker of this process notes. */
export function listen({ nodes }: Stage, listener: (kind: string) => void): void {
  for (const node of nodes()) node.components?.broker?.journal.listen(listener)
}

/**
 * Starts the narrator as soon as there is something to tell, and gives `odradek run` the findings when it asks. A fault
 * in either is logged, and does not end the broker.
 */
export function attend(stage: Stage): void {
  const { config, options, addresses, hasOthers, logger } = stage
  let narrator: Narrator | undefined
  if (options.isBesideCommand)
    process.on('message', async (message: { odradekAsks?: string } | null) => {
      if (message?.odradekAsks !== 'findings') return
      const odradekFindings = await import('./stage-client.ts')
        .then(({ findingsText }) => findingsText(stage, (finding) => narrator?.findings.hasTold(finding) === true))
        .catch((error) => {
          logger.error('the findings could not be checked', { error })
          return ''
        })
      process.send!({ odradekFindings }, () => {})
    })
  // The log of a broker that a test owns is no terminal.
  const isWatched = !options.owned || options.isBesideCommand
  if (!config['odradek.narrator.enable'] || !isWatched || addresses.every(({ bootstrap }) => !bootstrap)) return
  const readyMs = Date.now()
  const narrate = () =>
    lull()
      .then(() => import('./narrator.ts'))
      .then((loaded) => {
        narrator = new loaded.Narrator(stage, readyMs)
        return narrator.run()
      })
      .catch((error) => logger.error('the log no longer tells of findings', { error }))
  let timer: NodeJS.Timeout | undefined
  const begin = () => {
    timer = timer ?? setTimeout(narrate, FIRST_ROUND_MS - SAMPLE_MS).unref()
  }
  if (hasOthers) begin()
  else listen(stage, begin)
  stage.afterRestart?.(() => (narrator ? narrator.wake() : begin()))
}
