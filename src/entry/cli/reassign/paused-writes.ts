import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { count } from '../../../base/words.ts'
import { copied } from '../../../controller/balance/plan.ts'
import { byTopic, type Move } from '../../../controller/balance/view.ts'
import type { Client } from '../../../tools/client/client.ts'
import { MIN_ISR, minIsrsOf } from '../../../tools/client/replicas.ts'
import { warn } from '../common/progress.ts'

const MAX_TOPICS = 20

/**
 * Warns of the moves during which acks=all is refused. A leader demands no more in-sync replicas than its partition has
 * replicas, and those that are being added count as replicas before they are in sync.
 */
export async function warnOfPausedWrites(client: Client, moves: readonly Move[]): Promise<void> {
  const copying = byTopic(moves.filter((move) => copied(move).length > 0))
  if (copying.size === 0) return
  const minIsrs = await client
    .topics([...copying.keys()])
    .then((topics) => minIsrsOf(client, topics))
    .catch((error: unknown) => {
      if (!(error instanceof ExpectedError)) throw error
      warn(`could not check whether writes go on during the moves: ${error.message}`)
    })
  const warnings = [...copying].flatMap(([topic, ofTopic]) => {
    const minIsr = minIsrs?.get(topic) ?? 1
    const paused = ofTopic.filter(({ from }) => from.length < minIsr)
    if (paused.length === 0) return []
    const fewest = paused.reduce((least, { from }) => Math.min(least, from.length), minIsr)
    return (
      `topic ${topic} refuses writes with acks=all to ${count(paused.length, 'partition')} until the new replicas are in sync, ` +
      `because it has ${count(fewest, 'replica')} and ${MIN_ISR}=${minIsr}. To let writes go on, run this, and undo it ` +
      `after the moves: ${client.commands.configureTopic(topic, [`${MIN_ISR}=${fewest}`])}`
    )
  })
  for (const text of warnings.splice(0, MAX_TOPICS)) warn(text)
  if (warnings.length > 0) warn(`the same holds for ${count(warnings.length, 'more topic')}.`)
}
