/** The offsets from `start` up to, but not including, `end`. */
export interface Offsets {
  readonly start: number
  readonly end: number
}
