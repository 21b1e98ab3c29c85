// Breaks a long picture into rows. Each second row is turned by half a circle, so the arrows between two rows are short
// and do not cross.

export interface Point {
  readonly x: number
  readonly y: number
}

export interface Size {
  readonly width: number
  readonly height: number
}

/** A rectangle around its middle. */
export interface Place extends Point, Size {}

/** The picture in one row: its boxes, and the points of each arrow. */
interface Strip {
  readonly boxes: readonly Place[]
  readonly lines: readonly (readonly Point[])[]
}

export const HEAD_LENGTH = 7
const MARGIN = 22
const ROW_GAP = 30
/** The room above and below a line, for its label. */
const LINE_ROOM = 20
/** The distance between the arrows that lead to the next row. */
const LANE = 14
const RADIUS = 14
const MAX_ROWS = 4
/** A further row must make the picture larger by this factor. */
const LEAST_GAIN = 1.15

interface Row {
  /** Its extent in the strip. */
  readonly left: number
  readonly right: number
  readonly top: number
  readonly bottom: number
  /** The last points of the lines that go on in the next row, from the top of the strip down. */
  readonly exits: readonly Point[]
}

/** Returns the factor by which a picture must shrink to fit. */
export const scaleOf = (picture: Size, frame: Size): number =>
  Math.min(1, frame.width / picture.width, frame.height / picture.height)

export class Rows implements Size {
  readonly width: number
  readonly height: number
  readonly #rows: readonly Row[]
  readonly #tops: number[] = []
  /** Where the rows begin and end in the picture. The lanes are outside of that. */
  readonly #left: number
  readonly #right: number

  /** Returns the rows with which the strip is largest in the frame. */
  static fitting(strip: Strip, frame: Size): Rows {
    return Array.from({ length: MAX_ROWS }, (_, at) => new Rows(strip, at + 1)).reduce((best, next) =>
      scaleOf(next, frame) > LEAST_GAIN * scaleOf(best, frame) ? next : best,
    )
  }

  private constructor(strip: Strip, count: number) {
    const cuts = cutsOf(strip.boxes, count)
    this.#rows = cuts.slice(1).map((right, at) => rowOf(strip, cuts[at]!, right))
    const roomAt = (side: number) =>
      MARGIN + LANE * Math.max(...this.#rows.map(({ exits }, at) => (at % 2 === side ? exits.length : 0)))
    this.#left = roomAt(1)
    this.#right = this.#left + Math.max(...this.#rows.map(({ left, right }) => right - left))
    this.width = this.#right + roomAt(0)
    let y = MARGIN
    for (const { top, bottom } of this.#rows) {
      this.#tops.push(y)
      y += bottom - top + ROW_GAP
    }
    this.height = y - ROW_GAP + MARGIN
  }

  /** Returns where a point of the strip is in the picture. */
  at(point: Point): Point {
    const index = this.#indexOf(point)
    const [{ left, top, bottom }, y] = [this.#rows[index]!, this.#tops[index]!]
    return index % 2 === 0
      ? { x: this.#left + point.x - left, y: y + point.y - top }
      : { x: this.#right - point.x + left, y: y + bottom - point.y }
  }

  /** Returns the SVG path of one of the strip's lines. It is level at each point. */
  pathOf(line: readonly Point[]): string {
    const { x, y } = this.at(line[0]!)
    return `M${x} ${y}${line
      .slice(1)
      .map((point, at) => this.#step(line[at]!, point))
      .join('')}`
  }

  #step(before: Point, next: Point): string {
    const [from, to] = [this.at(before), this.at(next)]
    const middle = (from.x + to.x) / 2
    if (this.#indexOf(before) === this.#indexOf(next)) return `C${middle} ${from.y} ${middle} ${to.y} ${to.x} ${to.y}`
    const exit = before.x < next.x ? before : next
    const index = this.#indexOf(exit)
    const { exits } = this.#rows[index]!
    const [side, x] =
      index % 2 === 0
        ? [1, this.#right + LANE * (exits.length - exits.indexOf(exit))]
        : [-1, this.#left - LANE * (exits.indexOf(exit) + 1)]
    const [corner, down] = [x - side * RADIUS, Math.sign(to.y - from.y) * RADIUS]
    return `H${corner}Q${x} ${from.y} ${x} ${from.y + down}V${to.y - down}Q${x} ${to.y} ${corner} ${to.y}H${to.x}`
  }

  #indexOf({ x }: Point): number {
    return this.#rows.findIndex(({ right }) => x <= right)
  }
}

/** Returns the borders of rows of about equal length. A row ends after a column of boxes, and the heads of its arrows. */
function cutsOf(boxes: readonly Place[], count: number): number[] {
  const start = Math.min(...boxes.map(({ x, width }) => x - width / 2))
  const ends = boxes.map(
    ({ x }) => x + Math.max(...boxes.map((one) => (one.x === x ? one.width / 2 : 0))) + HEAD_LENGTH,
  )
  const step = (Math.max(...ends) - start) / count
  const nearest = (x: number) => ends.reduce((best, end) => (Math.abs(end - x) < Math.abs(best - x) ? end : best))
  return [start, ...new Set(Array.from({ length: count }, (_, at) => nearest(start + (at + 1) * step)))]
}

function rowOf({ boxes, lines }: Strip, left: number, right: number): Row {
  const parts = [...boxes, ...lines.flat().map((point) => ({ ...point, height: 2 * LINE_ROOM }))].filter(
    ({ x }) => x > left && x <= right,
  )
  const exits = lines.flatMap((line) =>
    line.filter(({ x }, at) => x <= right && [line[at - 1], line[at + 1]].some((other) => other && other.x > right)),
  )
  return {
    left,
    right,
    top: Math.min(...parts.map(({ y, height }) => y - height / 2)),
    bottom: Math.max(...parts.map(({ y, height }) => y + height / 2)),
    exits: exits.sort((one, other) => one.y - other.y),
  }
}
