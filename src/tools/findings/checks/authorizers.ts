// Compares how the nodes authorize. Each node decides by its own configuration, so the weakest one counts.
import type { AuthorizerEvidence, DamageEvidence } from '../../../../protocol/observations.ts'
import type { Finding } from '../finding.ts'
import { listed } from '../words.ts'

type Node = AuthorizerEvidence & { readonly id: number }

const BASE = { kind: 'authorizer-differs', severity: 'warning' } as const

const named = (nodes: readonly Node[]): string =>
  `${nodes.length > 1 ? 'nodes' : 'node'} ${listed(nodes.map(({ id }) => id).sort((one, other) => one - other))}`

/** Finds nodes that ignore the cluster's ACLs, and settings of the authorizer that differ between nodes. */
export function differingAuthorizers(reports: readonly DamageEvidence[]): Finding[] {
  const nodes = reports.map(({ nodeId: id, setup }) => ({ ...setup.authorizer, id }))
  const guarded = nodes.filter(({ isOn }) => isOn)
  const open = nodes.filter(({ isOn, hasAcls }) => !isOn && hasAcls)
  return [
    ...(open.length === 0 ? [] : [ignoredAcls(open, guarded.length === 0)]),
    ...differing(guarded, 'super.users', ({ superUsers }) => superUsers.join(';') || 'none'),
    ...differing(guarded, 'allow.everyone.if.no.acl.found', ({ allowsUnlisted }) => String(allowsUnlisted)),
  ]
}

const ignoredAcls = (open: readonly Node[], isOffEverywhere: boolean): Finding => ({
  ...BASE,
  key: ['authorizer.class.name'],
  isNote: isOffEverywhere,
  summary: isOffEverywhere
    ? 'The cluster stores ACLs, but no node has authorizer.class.name, so they have no effect.'
    : `The cluster has ACLs, but authorizer.class.name is missing on ${named(open)}.`,
  evidence: isOffEverywhere
    ? []
    : [
        'Such a broker serves every client. Such a controller, while it is the active one, lets every user change anything.',
      ],
  advice:
    'To enforce the ACLs, set authorizer.class.name and super.users on all nodes: see docs/changes.md. While you roll that change, give --ignore authorizer-differs.',
  ...(open.length === 1 && { nodeId: open[0]!.id }),
})

/** A rolling change of these keys passes through such a state. */
function differing(nodes: readonly Node[], key: string, textOf: (node: Node) => string): Finding[] {
  const byValue = Map.groupBy(nodes, textOf)
  if (byValue.size < 2) return []
  return [
    {
      ...BASE,
      key: [key],
      isNote: true,
      summary: `The nodes differ in ${key}, so a request may be allowed on one and denied on another.`,
      evidence: Array.from(byValue, ([value, same]) => `It is ${value} on ${named(same)}.`),
      advice: 'Give all nodes the same value.',
    },
  ]
}
