import { type Json, objectOf } from '../json.ts'
import { MAX_SAMPLE_DEPTH, sampleBudget } from '../tasks.ts'
import type { Node } from './node.ts'

/**
 * Returns an example value that has the types and properties that a schema declares. The example may violate keywords
 * such as `pattern` or `not`.
 */
export function jsonSample(root: Node): Json {
  const budget = sampleBudget()
  /**
   * Returns the schemas from which to build an example value for `node`: `node` itself, every element of `allOf`, and
   * the first element of `anyOf` and of `oneOf`.
   */
  const applying = (node: Node): Node[] => {
    const nodes = new Set([node])
    for (const { allOf = [], anyOf = [], oneOf = [] } of nodes) {
      budget.spend()
      for (const part of [...allOf, ...anyOf.slice(0, 1), ...oneOf.slice(0, 1)]) nodes.add(part)
    }
    return [...nodes]
  }
  const sample = (node: Node, open: readonly Node[]): Json => {
    const nodes = applying(node)
    const all: Node = Object.assign({}, ...nodes.toReversed())
    if (all.values) return all.values.values().next().value ?? null
    const isLast = open.includes(node) || open.length > MAX_SAMPLE_DEPTH
    const inner = (part: Node) => sample(part, [...open, node])
    switch (all.types?.find((type) => type !== 'null') ?? (all.properties && 'object')) {
      case 'object': {
        const isRequired = (name: string) => nodes.some(({ required }) => required?.has(name))
        const properties = nodes.flatMap((each) => [...(each.properties ?? [])])
        // Leave out an optional property that has the same schema as its parent object, since the example would
        // otherwise nest without end.
        const leadsBack = (part: Node) => applying(part).some((each) => each.properties && nodes.includes(each))
        const kept = properties.filter(([name, part]) => !isLast && (isRequired(name) || !leadsBack(part)))
        return objectOf(kept.map(([name, part]) => [name, inner(part)]))
      }
      case 'array':
        return all.items && !isLast ? [inner(all.items)] : []
      case 'string':
        return 'x'.repeat(Math.min(all.minLength ?? 0, 100))
      case 'boolean':
        return false
      case 'integer':
      case 'fraction': {
        const [bound] = all.lower ?? []
        return bound?.isExclusive ? Math.floor(Number(bound.value)) + 1 : (bound?.value ?? 0)
      }
      default:
        return null
    }
  }
  return sample(root, [])
}
