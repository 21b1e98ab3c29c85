import type { ClusterClient } from '../../test/soak/cluster-client.ts'
import type { Nodes } from '../../test/soak/nodes.ts'

/** The nodes of one run, and how long its load lasts. */
export interface Stage {
  readonly nodes: Nodes
  readonly client: ClusterClient
  readonly seconds: number
}
