/** Formats a whole number with commas between the thousands, such as `1,200`. */
export const withCommas = (number: number): string => String(number).replace(/\B(?=(\d{3})+$)/g, ',')

/** Formats a number with its noun in the singular or plural, such as `1 member` or `1,200 members`. */
export const count = (number: number, noun: string): string => `${withCommas(number)} ${noun}${number === 1 ? '' : 's'}`

/** Formats the offsets from `start` up to, but not including, `end`. */
export const offsetRange = (start: number, end: number): string =>
  end - start <= 1 ? `offset ${start}` : `offsets ${start} to ${end - 1}`

const MAX_LISTED = 5

/** Formats a list of names, and shortens a long list: `a, b, c, d, e and 3 more`. */
export function listed(names: Iterable<string | number>): string {
  const all = [...new Set(names)]
  return `${all.slice(0, MAX_LISTED).join(', ')}${all.length > MAX_LISTED ? ` and ${all.length - MAX_LISTED} more` : ''}`
}

/**
 * Makes text safe to print on a terminal. Text that clients supply, such as a client id, could otherwise contain
 * terminal control sequences.
 */
export const printable = (text: string): string =>
  text.replace(
    /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )

/** Refuses an unknown name, and lists the known ones: `there is no option json; the options are decode, count`. */
export function noSuch(noun: string, name: string | number, known: Iterable<string | number>): string {
  const names = [...known].join(', ')
  return `there is no ${noun} ${name}; ${names === '' ? `there are no ${noun}s` : `the ${noun}s are ${names}`}`
}
