import { useMemo, useRef, useState } from 'preact/hooks'
import type { Flow } from '../../answers.ts'
import { sum } from '../../sum.ts'
import { clientLink, groupLink, topicLink, useAddress } from '../address.ts'
import { counted } from '../format.ts'
import { groupTone, named } from '../parts/status.tsx'
import type { Box } from './box.ts'
import { lagText, perSecond, type RateOf } from './figures.ts'
import type { Arrow, Graph } from './graph.ts'
import { BOX_HEIGHT, type Layout, layoutOf } from './layout.ts'
import type { Place } from './rows.ts'
import { useRoom, Viewport } from './viewport.tsx'

/** The widest box has room for a name of about 50 characters. */
const BOX_WIDTH = { least: 112, most: 400 }
/** The room beside the name, for the icon and the margins. */
const NAME_ROOM = 46
/** A lag is marked if the group needs longer for it than this, which is more than the usual time between commits. */
const BEHIND_SECONDS = 10

export const LINKS = { client: clientLink, topic: topicLink, group: groupLink, empty: groupLink }

const ICONS = {
  client: 'M 1.5 2.5h11v9h-11zM4 5.5l2 1.5-2 1.5M7.5 8.5h2.5',
  topic: 'M 1.5 3.5h11v7h-11zM5.2 3.5v7M8.8 3.5v7',
  empty: 'M 1.5 5.5h9v6h-9zM3.5 3h9.5v6',
  group:
    'M 3 4.5a2 2 0 1 0 4 0a2 2 0 1 0-4 0M1 12a4 3.5 0 0 1 8 0M9.2 2.6a2 2 0 0 1 0 3.8M10.8 8.9a4 3.5 0 0 1 2.2 3.1',
}

const ruler = document.createElement('canvas').getContext('2d')!

function widthOf(text: string, font: string): number {
  ruler.font = `${font} ${getComputedStyle(document.body).fontFamily}`
  return ruler.measureText(text).width
}

const NAME_FONT = '600 13px'
const DETAIL_FONT = '400 11.5px'

/** Cuts the middle out of a text that is too wide, since names often differ only at their end. */
function fitted(text: string, font: string): string {
  const room = BOX_WIDTH.most - NAME_ROOM
  if (widthOf(text, font) <= room) return text
  const letters = [...text]
  const cut = (half: number) => `${letters.slice(0, half).join('')}…${letters.slice(-half).join('')}`
  let half = Math.min(30, letters.length >> 1)
  while (half > 1 && widthOf(cut(half), font) > room) half--
  return cut(half)
}

function boxWidth({ label, clientId = '' }: Box): number {
  const text = Math.max(widthOf(named(label), NAME_FONT), widthOf(named(clientId), DETAIL_FONT))
  return Math.min(BOX_WIDTH.most, Math.max(BOX_WIDTH.least, Math.ceil(text) + NAME_ROOM))
}

interface PictureProps {
  readonly flow: Flow
  readonly graph: Graph
  readonly rateOf: RateOf
}

/** Pointing at a box, or giving it the focus, fades all that it does not touch. */
export function Picture(props: PictureProps) {
  const { graph } = props
  const { q } = useAddress().query
  const frame = useRef<HTMLDivElement>(null)
  const room = useRoom(frame)
  const shape = JSON.stringify([graph.boxes, graph.arrows.map(({ key }) => key), room])
  const layout = useMemo(() => room && layoutOf(graph, boxWidth, room), [shape])
  const [pointed, point] = useState<string | undefined>(undefined)
  const enter = ({ target }: Event) => point((target as Element).closest<SVGElement>('[data-box]')?.dataset.box)
  const leave = () => point(undefined)
  // The listeners are outside of the SVG, in which Chromium would make each element with one a stop of the Tab key.
  return (
    <div ref={frame} class="flow" onPointerOver={enter} onPointerLeave={leave} onFocusIn={enter} onFocusOut={leave}>
      {room && layout && (
        <Viewport key={q} picture={layout} room={room}>
          <Drawing {...props} layout={layout} pointed={pointed} />
        </Viewport>
      )}
    </div>
  )
}

function Drawing({
  flow,
  graph,
  rateOf,
  layout,
  pointed,
}: PictureProps & { layout: Layout; pointed: string | undefined }) {
  const touching = graph.arrows.filter(({ from, to }) => from === pointed || to === pointed)
  const near = new Set(touching.flatMap(({ key, from, to }) => [key, from, to]))
  const fading = (key: string) => (near.size === 0 || near.has(key) ? undefined : 'faded')
  const boxes = new Map(graph.boxes.map((box) => [box.key, box]))
  return (
    // biome-ignore lint/a11y/useSemanticElements: an image would hide its links from a screen reader
    <svg role="group" aria-label="Clients, topics and groups" viewBox={`0 0 ${layout.width} ${layout.height}`}>
      {graph.arrows.map((arrow) => (
        <g key={arrow.key} class={fading(arrow.key)}>
          <Line arrow={arrow} drawn={layout.arrows.get(arrow.key)!} rate={sum(arrow.uses.map(rateOf))} />
        </g>
      ))}
      {Array.from(layout.boxes, ([key, place]) => (
        <g key={key} class={fading(key)} data-box={key}>
          <Card box={boxes.get(key)!} place={place} flow={flow} rate={rateOf(boxes.get(key)!)} />
        </g>
      ))}
    </svg>
  )
}

type Drawn = NonNullable<ReturnType<Layout['arrows']['get']>>

function Line({ arrow: { kind, uses }, drawn, rate }: { arrow: Arrow; drawn: Drawn; rate: number | null }) {
  const { line, head, label } = drawn
  const reads = kind === 'records' ? uses.flatMap(({ read }) => read ?? []) : []
  const [read] = reads.sort((one, other) => (other.lag ?? -1) - (one.lag ?? -1))
  const lag = read && lagText(read)
  const isBehind = read?.lag == null || (rate !== null && read.lag > rate * BEHIND_SECONDS)
  return (
    // biome-ignore lint/a11y/noAriaHiddenOnFocusable: an arrow takes no focus, and the table has its figures
    <g class={`arrow ${kind !== 'records' ? 'dashed' : rate ? 'busy' : ''}`} aria-hidden="true">
      <path class="line" d={line} />
      <path class="head" d={head} />
      <text class="rate" x={label.x} y={label.y - 7}>
        {kind === 'member' ? 'member' : kind === 'records' && rate !== null && perSecond(rate)}
      </text>
      {lag && (
        <text class={isBehind ? 'lag behind' : 'lag'} x={label.x} y={label.y + 15}>
          {lag}
        </text>
      )}
    </g>
  )
}

function Card({ box, place, flow, rate }: { box: Box; place: Place; flow: Flow; rate: number | null }) {
  const { kind, name, label } = box
  const { x, y, width } = place
  const group = kind === 'group' ? flow.groups.find(({ id }) => id === name) : undefined
  const clientId = group?.members === 0 ? undefined : box.clientId
  const detail = detailOf(box, flow, rate)
  const described = box.topics
    ? `${label}: ${box.topics.join(', ')}`
    : `${kind} ${named(name)}${kind === 'client' ? '' : `, ${detail}`}${group ? `, ${group.state}` : ''}`
  return (
    <g
      class={`box ${kind === 'empty' ? 'folded' : kind}`}
      transform={`translate(${x - width / 2} ${y - BOX_HEIGHT / 2})`}
    >
      <a href={LINKS[kind](name)}>
        <title>{described}</title>
        <rect width={width} height={BOX_HEIGHT} rx={kind === 'topic' || kind === 'empty' ? 6 : 12} />
        <path class="icon" d={ICONS[kind]} transform="translate(12 12)" />
        <text class="name" x={33} y={23.5}>
          {fitted(named(label), NAME_FONT)}
        </text>
        {group && <circle class={groupTone(group.state)} cx={19} cy={37} r={3.5} />}
        {clientId === undefined && (
          <text class="detail" x={33} y={41}>
            {detail}
          </text>
        )}
      </a>
      {clientId !== undefined && (
        <a href={clientLink(clientId)}>
          <title>{`client ${named(clientId)}, of group ${named(name)}`}</title>
          <text class="detail" x={33} y={41}>
            {fitted(named(clientId), DETAIL_FONT)}
          </text>
        </a>
      )}
    </g>
  )
}

function detailOf({ kind, name }: Box, flow: Flow, rate: number | null): string {
  if (kind === 'topic') return topicDetail(flow, name, rate)
  if (kind !== 'group') return kind === 'client' ? 'client' : 'no records yet'
  const { members } = flow.groups.find(({ id }) => id === name)!
  return members === 0 ? 'no members' : counted(members, 'member')
}

/** A topic shows its own rate if its writers have none, as in production. */
function topicDetail({ topics, writes }: Flow, name: string, rate: number | null): string {
  const isCounted = writes.some(({ topic, total }) => topic === name && total !== null)
  const { partitions, total } = topics.find((topic) => topic.name === name)!
  if (total === 0) return 'empty'
  return rate && !isCounted ? `${perSecond(rate)} in` : counted(partitions, 'partition')
}
