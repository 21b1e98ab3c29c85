import { Graph as DagreGraph, layout } from '@dagrejs/dagre'
import type { Box } from './box.ts'
import type { Arrow, Graph } from './graph.ts'
import { HEAD_LENGTH, type Place, type Point, Rows, type Size } from './rows.ts'

export const BOX_HEIGHT = 54
/** All labels get the same room, so that a new figure moves nothing. */
const LABEL = { width: 54, height: 36 }
const SPACING = { rankdir: 'LR', ranksep: 40, nodesep: 20, edgesep: 14 } as const
/** How far apart the arrows meet a side of a box, if there is room. */
const PORT_STEP = 12
/** A label moves this far towards the level part of its arrow, which leaves the curve more room. */
const LABEL_SHIFT = 12

export interface Layout extends Size {
  /** In the order of the flow. */
  readonly boxes: ReadonlyMap<string, Place>
  readonly arrows: ReadonlyMap<string, { readonly line: string; readonly head: string; readonly label: Point }>
}

/** Places the boxes along the arrows, in the rows that suit the frame. The same input always gets the same layout. */
export function layoutOf({ boxes, arrows }: Graph, widthOf: (box: Box) => number, frame: Size): Layout {
  const graph = new DagreGraph({ multigraph: true }).setGraph({ ...SPACING })
  // dagre keeps its nodes in plain objects, so it gets numbers instead of the users' names.
  const ids = new Map(boxes.map(({ key }, at) => [key, `n${at}`]))
  for (const box of boxes) graph.setNode(ids.get(box.key)!, { width: widthOf(box), height: BOX_HEIGHT })
  const edgeOf = (arrow: Arrow, at: number) => {
    const [from, to] = [ids.get(arrow.from)!, ids.get(arrow.to)!]
    return { ...(isReply(arrow) ? { v: to, w: from } : { v: from, w: to }), name: `e${at}` }
  }
  for (const edge of arrows.map(edgeOf)) graph.setEdge(edge, { ...LABEL, labelpos: 'c' })
  layout(graph)
  const places = new Map<string, Place>(boxes.map(({ key }) => [key, graph.node(ids.get(key)!)]))
  const routes = arrows.map((arrow, at) => {
    const { key, from, to } = arrow
    const { x, y, points } = graph.edge(edgeOf(arrow, at)) as Point & { points: Point[] }
    const bends = (isReply(arrow) ? points.toReversed() : points).slice(1, -1)
    const ends = [endAt(places.get(from)!, bends[0]!), endAt(places.get(to)!, bends.at(-1)!)] as const
    return { key, label: { x, y }, bends, ends }
  })
  const allEnds = routes.flatMap(({ ends }) => ends).sort((one, other) => one.next.y - other.next.y)
  const portOf = (end: End): Point => {
    const { place, side } = end
    const beside = allEnds.filter((other) => other.place === place && other.side === side)
    const step = Math.min(PORT_STEP, (BOX_HEIGHT - PORT_STEP) / beside.length)
    return {
      x: place.x + (side * place.width) / 2,
      y: place.y + step * (beside.indexOf(end) - (beside.length - 1) / 2),
    }
  }
  const lines = routes.map(({ key, label, bends, ends: [first, last] }) => {
    const tip = portOf(last)
    return { key, tip, ...levelAt(label, [portOf(first), ...bends, { x: tip.x + last.side * HEAD_LENGTH, y: tip.y }]) }
  })
  const rows = Rows.fitting({ boxes: [...places.values()], lines: lines.map(({ points }) => points) }, frame)
  const drawn = lines.map(({ key, tip, points, middle }) => {
    const [{ x, y }, base] = [rows.at(tip), rows.at(points.at(-1)!)]
    return [
      key,
      { line: rows.pathOf(points), label: rows.at(middle), head: `M${x} ${y}L${base.x} ${y - 4}v8z` },
    ] as const
  })
  const ordered = [...places].sort(([, one], [, other]) => one.x - other.x || one.y - other.y)
  return {
    width: rows.width,
    height: rows.height,
    boxes: new Map(ordered.map(([key, place]) => [key, { ...place, ...rows.at(place) }])),
    arrows: new Map(drawn),
  }
}

/** A reply of NestJS runs against the flow, which puts its topic beside that of the request. */
const isReply = ({ uses }: Arrow): boolean => uses.length > 0 && uses.every(({ topic }) => topic.endsWith('.reply'))

/** Where an arrow meets a box: at its left (-1) or right (1) side, and from which point it comes. */
interface End {
  readonly place: Place
  readonly side: number
  readonly next: Point
}

const endAt = (place: Place, next: Point): End => ({ place, next, side: next.x < place.x ? -1 : 1 })

/** Makes an arrow level along its label, which is one of its inner points, so that the line crosses no text. */
function levelAt(label: Point, points: readonly Point[]): { points: Point[]; middle: Point } {
  const at = points.findIndex(({ x }) => x === label.x)
  const [before, after] = [points[at - 1]!, points[at + 1]!]
  const direction = Math.sign(after.x - before.x)
  const slant = (Math.abs(before.y - label.y) - Math.abs(after.y - label.y)) / 2
  const x = label.x + direction * Math.max(-LABEL_SHIFT, Math.min(LABEL_SHIFT, slant))
  const edges = [-1, 1].map((side) => ({ x: x + side * direction * (LABEL.width / 2 - HEAD_LENGTH), y: label.y }))
  return { points: points.toSpliced(at, 1, ...edges), middle: { x, y: label.y } }
}
