import { type Finding, identityOf, paragraphOf, withoutContents } from '../../../tools/findings/finding.ts'
import type { Report } from '../../../tools/findings/report.ts'

/** A finding that was gone for this long is told again when it returns. */
const FORGET_MS = 60_000

export interface Line {
  readonly level: 'warn' | 'info'
  readonly text: string
}

/** Words each finding once. It must be in two reports in a row, since a start or a rebalance passes through odd states. */
export class FindingLines {
  readonly #known = new Map<string, { isTold: boolean; goneMs?: number }>()

  /** Whether a finding waits for its second report. */
  get isWaiting(): boolean {
    return [...this.#known.values()].some(({ isTold }) => !isTold)
  }

  hasTold(finding: Finding): boolean {
    return this.#known.get(identityOf(finding))?.isTold === true
  }

  take({ findings, undecided = [], failures }: Report, nowMs: number): Line[] {
    const current = new Map<string, Line>()
    for (const one of findings.map(withoutContents))
      current.set(identityOf(one), { level: 'warn', text: `[${one.kind}] ${paragraphOf(one)}` })
    for (const one of undecided.map(withoutContents))
      current.set(`undecided ${identityOf(one)}`, { level: 'info', text: `[undecided] ${paragraphOf(one)}` })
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
