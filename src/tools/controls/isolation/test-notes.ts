import type { Facts, Link } from '../../../api/witness/facts.ts'
import { pushBounded } from '../../../base/bounded.ts'

const MAX_WARNINGS = 20
const MAX_UNREAD_WARNINGS = 100

/** The warnings of the current test, and whether it has used the broker. */
export class TestNotes implements Facts {
  /** What has begun the test. */
  since = 'its start'
  warnings: string[] = []
  hasActivity = false
  /** The topics with a binary format that the test has read as text. */
  readonly readAsText = new Set<string>()
  /** The topics for whose records a wait has begun, and has not succeeded. */
  readonly missed = new Set<string>()
  readonly #unread: string[] = []

  beginAfter(control: string): void {
    this.since = `the last ${control}`
    this.warnings = []
    this.readAsText.clear()
    this.missed.clear()
    this.hasActivity = false
  }

  addWarning(text: string): void {
    pushBounded(this.warnings, text, MAX_WARNINGS)
    pushBounded(this.#unread, text, MAX_UNREAD_WARNINGS)
    this.hasActivity = true
  }

  /** Returns each warning once, also one of an earlier test. */
  takeWarnings(): string[] {
    return this.#unread.splice(0)
  }

  connected({ role }: Link): void {
    this.hasActivity ||= role === 'application'
  }

  turnedAway(): void {
    this.hasActivity = true
  }

  producedTo(link: Link): void {
    this.connected(link)
  }
}
