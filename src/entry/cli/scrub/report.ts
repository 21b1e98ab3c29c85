import { unrepairedIn } from '../../../../protocol/observations.ts'
import { byteSize } from '../../../base/byte-size.ts'
import type { ClusterScrub, NodeScrub } from '../../../tools/client/scrub.ts'
import { partitionKey } from '../../../tools/client/topic-partitions.ts'
import { uncheckedGapLines } from '../../../tools/findings/unchecked-gaps.ts'
import { count, listed, sentence, withCommas } from '../../../tools/findings/words.ts'

const total = <Item>(items: readonly Item[], of: (item: Item) => number): number =>
  items.reduce((sum, item) => sum + of(item), 0)

const bytesRead = ({ last: { scrub } }: NodeScrub): number =>
  (scrub.running?.isRequested ? scrub.running : scrub.last)?.bytes ?? 0

export function progressText(nodes: readonly NodeScrub[]): string {
  const all = total(nodes, (node) => node.last.scrub.running?.totalBytes ?? bytesRead(node))
  const damaged = total(nodes, ({ last }) => unrepairedIn(last))
  const read = `Checked ${byteSize(total(nodes, bytesRead))} of ${byteSize(all)}`
  return damaged === 0 ? read : `${read}, ${damaged} to repair`
}

export function scrubReport({ brokers, nodes, unchecked }: ClusterScrub) {
  const nameOf = (id: number) => `${brokers.includes(id) ? 'broker' : 'controller'} ${id}`
  const leftOut = [
    ...Array.from(unchecked, ([id, { message }]) => `Not checked: ${nameOf(id)}. ${sentence(message)}`),
    ...nodes.flatMap(({ last: { nodeId, scrub } }) =>
      scrub.offlineDirs.map((dir) => `Not checked: ${dir} on ${nameOf(nodeId)}. It is offline.`),
    ),
  ]
  const checked = nodes.filter(({ first }) => !unchecked.has(first.nodeId))
  const controllers = checked.filter(({ first }) => !brokers.includes(first.nodeId)).length
  const where = counts({ broker: checked.length - controllers, controller: controllers })
  const repaired = counts({
    range: total(nodes, (node) => total(repairsOf(node), ({ added }) => added)),
    file: total(nodes, ({ first, last }) => last.scrub.repairedFiles - first.scrub.repairedFiles),
  })
  const left = total(nodes, ({ last }) => unrepairedIn(last))
  const lost = total(nodes, ({ last }) => last.lost.length)
  const remains = [left > 0 && `${withCommas(left)} still damaged`, lost > 0 && `${withCommas(lost)} lost`].filter(
    Boolean,
  )
  const isDamaged = remains.length > 0
  const gaps = nodes.flatMap(({ last }) => uncheckedGapLines(last))
  const result =
    repaired === '' && !isDamaged
      ? `no damage${gaps.length > 0 ? ' in what could be checked' : ''}`
      : `${repaired || 'nothing'} repaired, ${remains.join(', ') || 'none lost'}`
  const lines = [
    ...nodes.flatMap((node) => damageLines(node, nameOf(node.first.nodeId))),
    ...omissionLines(nodes),
    ...gaps,
    ...leftOut,
    where === '' ? 'No node was checked.' : `Checked ${byteSize(total(checked, bytesRead))} on ${where}: ${result}.`,
  ]
  return { lines, isDamaged, isComplete: leftOut.length === 0 }
}

function omissionLines(nodes: readonly NodeScrub[]): string[] {
  const omissions = nodes
    .flatMap(({ last }) => last.comparisons)
    .flatMap((one) => one.omissions.map((reason) => ({ reason, name: partitionKey(one) })))
  return Array.from(
    Map.groupBy(omissions, ({ reason }) => reason),
    ([reason, all]) =>
      `Not compared in ${count(new Set(all.map(({ name }) => name)).size, 'partition')}, such as ${all[0]!.name}: ${reason}.`,
  )
}

const counts = (byNoun: Readonly<Record<string, number>>): string =>
  Object.entries(byNoun)
    .flatMap(([noun, number]) => (number > 0 ? count(number, noun) : []))
    .join(' and ')

/** Returns the logs of a node, each with the number of its repairs since the scrub began. */
function repairsOf({ first, last }: NodeScrub) {
  const before = new Map(first.logs.map((log) => [partitionKey(log), log.repaired]))
  return last.logs.map((log) => ({ log, added: Math.max(0, log.repaired - (before.get(partitionKey(log)) ?? 0)) }))
}

const offsets = (start: number, end: number, [one, many]: readonly [string, string]): string =>
  end - start === 1
    ? `offset ${withCommas(start)} ${one}`
    : `offsets ${withCommas(start)} to ${withCommas(end - 1)} ${many}`

function damageLines(node: NodeScrub, name: string): string[] {
  const { scrub, hiddenDamage, lost } = node.last
  const ranges = repairsOf(node).flatMap(({ log, added }) =>
    [
      ...(added > 0 ? log.lastRepairs.slice(-added) : []).map(
        ({ start, end, from }) =>
          `${offsets(start, end, ['was', 'were'])} damaged; repaired from ${from.length === 0 ? 'tiered storage' : `broker ${listed(from)}`}`,
      ),
      ...log.ranges.map(
        ({ start, end }) => `${offsets(start, end, ['is', 'are'])} damaged; ${log.obstacle ?? 'not repaired yet'}`,
      ),
    ].map((text) => `${partitionKey(log)} on ${name}: ${text}`),
  )
  for (const one of lost)
    ranges.push(
      `${partitionKey(one)} on ${name}: ${offsets(one.start, one.end, ['was', 'were'])} gone at the start; lost`,
    )
  for (const one of node.last.comparisons)
    for (const { start, end, others } of one.differences)
      ranges.push(
        `${partitionKey(one)} on ${name}: ${offsets(start, end, ['differs', 'differ'])} from broker ${listed(others)}; no majority decides, so nothing was changed`,
      )
  const files = scrub.flaws
    .filter(({ isRepaired, roundMs }) => !isRepaired || roundMs >= (node.first.scrub.running?.startedMs ?? 0))
    .map(({ file, reason, isRepaired }) => `${file} on ${name}: ${reason}; ${isRepaired ? 'repaired' : 'not repaired'}`)
  return [...ranges, ...files, ...(hiddenDamage ? [`Topics that you may not describe are damaged on ${name}.`] : [])]
}
