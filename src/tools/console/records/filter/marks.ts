// Builds short excerpts of a key, value or header around the places where a search has matched.
import type { Mark } from '../../answers.ts'

/**
 * The number of characters that an excerpt shows before a match. The number is kept small so that the match is visible
 * in a narrow column.
 */
const BEFORE = 16
const AFTER = 200
const MAX_MARKED = 300

/** A place in a record that matches one of the search criteria. */
export interface Hit extends Omit<Mark, 'pieces'> {
  /**
   * Finds where the match is in the record's displayed text. The position is computed on demand, to save the work for
   * records that are left out of the response.
   */
  locate(): Place
}

export interface Place {
  readonly text: string
  readonly start: number
  readonly end: number
}

/**
 * Returns one mark (an excerpt with the matches highlighted) for each key, value or header in which the search has
 * matched.
 */
export function marksOf(hits: readonly Hit[]): Mark[] {
  const marks: Mark[] = []
  for (const { part, header } of hits) {
    const isSame = (other: Omit<Mark, 'pieces'>) => other.part === part && other.header === header
    if (marks.some(isSame)) continue
    const places = hits.filter(isSame).map((hit) => hit.locate())
    // A value can match the search in several places, but the page shows only one excerpt per value. Show the excerpt
    // that contains the first match, and highlight only the matches in that excerpt.
    marks.push({ part, header, pieces: piecesOf(places.filter(({ text }) => text === places[0]!.text)) })
  }
  return marks
}

function piecesOf(places: Place[]): string[] {
  const { text } = places[0]!
  const pieces: string[] = []
  let at = 0
  for (const { start, end } of places.sort((one, other) => one.start - other.start)) {
    if (start < at) continue
    const gap = start - at > 2 * BEFORE ? `…${text.slice(start - BEFORE, start)}` : text.slice(at, start)
    at = Math.min(end, start + MAX_MARKED)
    pieces.push(gap, text.slice(start, at))
  }
  pieces.push(text.slice(at, at + AFTER) + (at + AFTER < text.length ? '…' : ''))
  return pieces.map((piece) => piece.toWellFormed())
}
