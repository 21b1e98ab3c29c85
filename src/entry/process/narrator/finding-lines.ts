import type { Report } from '../../../tools/findings/report.ts'

/** A finding that was gone for this long is told again when it returns. */
const FORGET_MS = 60_000

export interface Line {
  readonly level: 'warn' | 'info'
  readonly text: string
}

/** The counts and times in a text change while its finding lasts. */
const withoutAmounts = (text: string): string =>
  text.replace(/(?<= )\d[\d,]* (?:second|minute|hour|day|time|record|member|partition)s?|\d+%/g, '')

/** Words each finding once. It must be in two reports in a row, since a start or a rebalance passes through odd states. */
export class FindingLines {
  readonly #known = new Map<string, { isTold: boolean; goneMs?: number }>()

  /** Whether a finding waits for its second report. */
  get isWaiting(): boolean {
    return [...this.#known.values()].some(({ isTold }) => !isTold)
  }

  hasTold(summary: string): boolean {
    return this.#known.get(withoutAmounts(summary))?.isTold === true
  }

  take({ findings, undecided = [], failures }: Report, nowMs: number): Line[] {
    const current = new Map<string, Line>()
    for (const { kind, summary, evidence, advice } of findings)
      current.set(withoutAmounts(summary), {
        level: 'warn',
        text: [`[${kind}]`, summary, ...evidence, advice].join(' '),
      })
    for (const text of undecided)
      current.set(withoutAmounts(text.split('. ')[0]!), { level: 'info', text: `[undecided] ${text}` })
    for (const [key, one] of this.#known) {
      if (current.has(key) || (one.isTold && failures.length > 0)) continue
      one.goneMs ??= nowMs
      if (!one.isTold || nowMs - one.goneMs >= FORGET_MS) this.#known.delete(key)
    }
    return [...current].flatMap(([key, line]) => {
      const known = this.#known.get(key)
      this.#known.set(key, { isTold: known !== undefined })
      return known?.isTold === false ? line : []
    })
  }
}
