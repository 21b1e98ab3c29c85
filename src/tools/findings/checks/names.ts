import type { DamageEvidence } from '../../../../protocol/observations.ts'
import { lookupProblemText } from '../../../base/name-resolver.ts'
import type { Finding } from '../finding.ts'
import { sentence } from '../words.ts'

/** Finds nodes that get late answers, or none, for the names of other nodes. */
export const failingNames = (nodes: readonly DamageEvidence[], isAnyDown: boolean): Finding[] =>
  nodes.flatMap(({ nodeId, health }): Finding | [] => {
    // Docker and Kubernetes remove the name of a node that is down, so DNS is not the cause then.
    const names = health.names.filter(({ problem }) => !isAnyDown || problem !== 'ENOTFOUND')
    if (names.length === 0) return []
    return {
      kind: 'dns-failing',
      severity: 'warning',
      summary: `DNS was slow or has failed on node ${nodeId} in the last minute.`,
      evidence: [
        ...names.map(({ host, problem }) => sentence(lookupProblemText(host, problem))),
        'The node uses the last address of each name, and finds a node with a new address late or not at all.',
      ],
      advice: `Check the name servers of node ${nodeId}, on Linux those in /etc/resolv.conf.`,
      nodeId,
    }
  })
