import type { Client } from '../client/client.ts'
import { type Reassignment, reassignments } from '../client/cluster-info.ts'
import { type QuorumInfo, quorumInfo } from '../client/quorum-info.ts'

const WAIT_MS = 500

/** What only the active controller can tell; nothing if there is none, or the login may not ask. */
export interface ControllerView {
  readonly quorum: QuorumInfo | undefined
  readonly moves: readonly Reassignment[]
}

const UNKNOWN: ControllerView = { quorum: undefined, moves: [] }

const underWay = new WeakMap<Client, Promise<ControllerView>>()

/**
 * Waits only briefly. A broker holds these requests while there is no controller, and all later requests of their
 * connection too.
 * @param client has a connection for this purpose alone
 */
export function controllerView(client: Client): Promise<ControllerView> {
  const known = underWay.get(client)
  if (known !== undefined) return known
  const asked = Promise.all([quorumInfo(client).catch(() => undefined), reassignments(client).catch(() => [])])
  const answered = asked.then(([quorum, moves]) => {
    underWay.delete(client)
    return { quorum, moves }
  })
  const view = Promise.race([answered, client.pause(WAIT_MS).then(() => UNKNOWN)])
  underWay.set(client, view)
  return view
}
