// Finds the places where a bug can be planted, and rewrites a source file so that each bug has a switch.
import { type Node, parseSync, type Span, visitorKeys } from 'oxc-parser'
import { SeededRandom } from '../../src/testing/seeded-random.ts'

export interface DrawnBug {
  /** File, line, column and change, such as `src/log/log.ts:20:5:removed`. */
  readonly name: string
  readonly file: string
  readonly change: 'removed' | 'true' | 'false' | 'boundary' | 'dropped-from-and' | 'dropped-from-or'
  readonly node: Node
  /** The beginning of the changed code. */
  readonly code: string
}

const COMPARISONS = ['<', '<=', '>', '>=']
/** Log lines and assertions get no bugs: a correct broker does the same without them. */
const NO_BEHAVIOUR = /^(?:assert\w*|(?:[\w.#]*\.)?#?logger\??\.\w+)\(/
/** Nor do the lines without which an object cannot even be built. Any test would catch those. */
const WIRING = /^super\(|^this\.#?\w+ = /

/** Returns all bugs that can be planted in a file. A bug comes before the bugs in its parts. */
export function bugsIn(file: string, source: string): DrawnBug[] {
  const bugs: DrawnBug[] = []
  const textOf = ({ start, end }: Span) => source.slice(start, end)
  const add = (node: Node, change: DrawnBug['change']) => {
    const lines = source.slice(0, node.start).split('\n')
    const name = `${file}:${lines.length}:${lines.at(-1)!.length + 1}:${change}`
    bugs.push({ name, file, change, node, code: textOf(node).replace(/\s+/g, ' ').slice(0, 100) })
  }
  const visit = (node: Node, isInConstructor: boolean) => {
    if (node.type === 'ExpressionStatement' || node.type === 'ThrowStatement') {
      if (NO_BEHAVIOUR.test(textOf(node))) return
      if (!(isInConstructor && WIRING.test(textOf(node)))) add(node, 'removed')
    } else if (node.type === 'IfStatement' || node.type === 'ConditionalExpression') {
      add(node.test, 'true')
      add(node.test, 'false')
    } else if (node.type === 'BinaryExpression' && COMPARISONS.includes(node.operator)) add(node, 'boundary')
    for (const [side, change] of sidesOf(node)) add(side, change)
    const isConstructor = node.type === 'MethodDefinition' && node.kind === 'constructor'
    for (const child of childrenOf(node)) visit(child, isInConstructor || isConstructor)
  }
  visit(parseSync(file, source).program, false)
  return bugs
}

/** Returns the sides of `&&` or `||`. In `a && b && c`, each of the three is one, and `a && b` is none. */
function sidesOf(node: Node): [Node, DrawnBug['change']][] {
  if (node.type !== 'LogicalExpression' || node.operator === '??') return []
  return [node.left, node.right]
    .filter((side) => side.type !== 'LogicalExpression' || side.operator !== node.operator)
    .map((side) => [side, node.operator === '&&' ? 'dropped-from-and' : 'dropped-from-or'])
}

const childrenOf = (node: Node): Node[] =>
  (visitorKeys[node.type] ?? []).flatMap((key) => Reflect.get(node, key)).filter(Boolean)

/** Chooses `count` of the items, each with the same chance, and keeps their order. */
export function draw<T>(items: readonly T[], count: number, seed: number): T[] {
  const random = new SeededRandom(seed)
  const drawn: T[] = []
  for (const [index, item] of items.entries())
    if (random.below(items.length - index) < count - drawn.length) drawn.push(item)
  return drawn
}

/**
 * Wraps the place of each bug in a call of switches.ts, which the result expects under the name `planted`.
 * @param bugs in the order of `bugsIn`
 */
export function withSwitches(source: string, bugs: readonly DrawnBug[]): string {
  const edits = bugs.flatMap(({ name, change, node }, index) => {
    // At one position, inner calls are closed first, and then outer calls are opened first.
    const wrap = (before: string, after: string) => [
      { start: node.start, end: node.start, text: before, rank: index },
      { start: node.end, end: node.end, text: after, rank: -1 - index },
    ]
    if (change === 'removed') return wrap(`{ if (!planted.strikes('${name}')) `, ' }')
    if (change.startsWith('dropped')) return wrap(`planted.side('${name}', `, `, ${change === 'dropped-from-and'})`)
    if (change !== 'boundary' || node.type !== 'BinaryExpression')
      return wrap(`planted.condition('${name}', `, `, ${change})`)
    const operator = { start: node.left.end, end: node.right.start, text: `, '${node.operator}', `, rank: index }
    return [...wrap(`planted.comparison('${name}', `, ')'), operator]
  })
  return edits
    .sort((one, other) => one.start - other.start || one.rank - other.rank)
    .reduceRight((result, { start, end, text }) => result.slice(0, start) + text + result.slice(end), source)
}
