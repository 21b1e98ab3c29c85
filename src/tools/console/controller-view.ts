import type { Client } from '../client/client.ts'
import { type Reassignment, reassignments } from '../client/cluster-info.ts'
import { type QuorumInfo, quorumInfo } from '../client/quorum-info.ts'

const WAIT_MS = 500

/**
 * The information that only the active controller has: the state of the metadata quorum, and the running partition
 * reassignments (`moves`). `quorum` is undefined and `moves` is empty if there is no active controller, or if the user
 * is not authorized to read this information.
 */
export interface ControllerView {
  readonly quorum: QuorumInfo | undefined
  readonly moves: readonly Reassignment[]
}

const UNKNOWN: ControllerView = { quorum: undefined, moves: [] }

const underWay = new WeakMap<Client, Promise<ControllerView>>()

/**
 * Asks the active controller for the quorum state and the running reassignments, with a short timeout. While there is
 * no active controller, the broker that forwards these requests keeps them waiting. This blocks all later requests on
 * the same connection.
 * @param client a client that is used for nothing else, so that no other requests are blocked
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
