import { Graph as DagreGraph, layout } from '@dagrejs/dagre'
import type { Box, Graph } from './graph.ts'

export const BOX_HEIGHT = 54
/** All labels get the same room, so that a new figure moves nothing. */
const LABEL = { width: 54, height: 36 }
const SPACING = { rankdir: 'LR', ranksep: 40, nodesep: 30, edgesep: 14, marginx: 22, marginy: 26 } as const
/** How far apart the arrows meet a side of a box, if there is room. */
const PORT_STEP = 12
const HEAD_LENGTH = 7
/** A label moves this far towards the level part of its arrow, which leaves the curve more room. */
const LABEL_SHIFT = 12

interface Point {
  readonly x: number
  readonly y: number
}

export interface Place extends Point {
  readonly width: number
}

export interface Layout {
  readonly width: number
  readonly height: number
  /** The middles of the boxes. */
  readonly boxes: ReadonlyMap<string, Place>
  readonly arrows: ReadonlyMap<string, { readonly line: string; readonly head: string; readonly label: Point }>
}

/** Places the boxes from left to right along the arrows. The same graph always gets the same layout. */
export function layoutOf({ boxes, arrows }: Graph, widthOf: (box: Box) => number): Layout {
  const graph = new DagreGraph().setGraph({ ...SPACING })
  // dagre keeps its nodes in plain objects, so it gets numbers instead of the users' names.
  const ids = new Map(boxes.map(({ key }, at) => [key, `n${at}`]))
  for (const box of boxes) graph.setNode(ids.get(box.key)!, { width: widthOf(box), height: BOX_HEIGHT })
  for (const { from, to } of arrows) graph.setEdge(ids.get(from)!, ids.get(to)!, { ...LABEL, labelpos: 'c' })
  layout(graph)
  const places = new Map<string, Place>(boxes.map(({ key }) => [key, graph.node(ids.get(key)!)]))
  const routes = arrows.map(({ key, from, to }) => {
    const { x, y, points } = graph.edge(ids.get(from)!, ids.get(to)!) as Point & { points: Point[] }
    const bends = points.slice(1, -1)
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
  const drawn = routes.map(({ key, label, bends, ends: [first, last] }) => {
    const tip = portOf(last)
    const base = tip.x + last.side * HEAD_LENGTH
    const { points, middle } = levelAt(label, [portOf(first), ...bends, { x: base, y: tip.y }])
    return [
      key,
      { line: curveThrough(points), label: middle, head: `M${tip.x} ${tip.y}L${base} ${tip.y - 4}v8z` },
    ] as const
  })
  const { width = 0, height = 0 } = graph.graph()
  return { width, height, boxes: places, arrows: new Map(drawn) }
}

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

/** The curve is level at each point. */
const curveThrough = (points: readonly Point[]): string =>
  points
    .map(({ x, y }, at) => {
      const before = points[at - 1]
      if (before === undefined) return `M${x} ${y}`
      const middle = (before.x + x) / 2
      return `C${middle} ${before.y} ${middle} ${y} ${x} ${y}`
    })
    .join('')
