// Tells the author of a failed test what the broker has seen of it. It is loaded at the first use.

import { stripVTControlCharacters } from 'node:util'
import { namesError } from '../../../base/error-line.ts'
import { clientText, OWN_CLIENT_ID } from '../../../clients/identity.ts'
import type { EventKind } from '../../../journal/events.ts'
import { textOf } from '../../../journal/text.ts'
import type { PublicFinding } from '../../findings/finding.ts'
import type { GroupSources } from '../application/group-progress.ts'
import type { SeenEvent } from '../controls.ts'
import { eventsOf } from '../events.ts'
import type { MessageSources } from '../waits/message-waits.ts'
import { type Observations, observationsOf } from './causes.ts'
import { linesOf, safeLine } from './lines.ts'
import { contentsOf, recordLines } from './records.ts'

const [SHORT, LONG] = [150, 450]
const NO_CLIENT =
  'no client has connected: the application may not have started, or may use another address than that of this broker'
const OUTPUT_LINES = 15
const QUIET_KINDS: readonly EventKind[] = ['connected', 'disconnected', 'cleared', 'removed']

const isTelling = (event: SeenEvent): boolean =>
  !QUIET_KINDS.includes(event.kind) && !(event.kind === 'topic-created' && event.clientId === undefined)

const writerOf = ({ clientId }: { readonly clientId: string }): string =>
  clientId === OWN_CLIENT_ID ? 'the test' : clientText(clientId)

export interface ReportSources extends GroupSources, MessageSources {
  /** What has begun the test, such as `clear()`. */
  readonly since: string
  /** The topics of the options. */
  readonly listedTopics: readonly string[]
  readonly warnings: readonly string[]
  /** Why the last waitForIdle may have resolved before the application's first write. */
  readonly earlyIdle: string | undefined
  /** The topics with a binary format that the test has read as text. */
  readonly readAsText: readonly string[]
  findings(): Promise<PublicFinding[]>
}

/** What a fixture knows beyond the broker, or has found out after the test. */
interface Additions {
  readonly causes?: readonly string[]
  readonly outputs?: readonly { readonly name: string; readonly output: string }[]
}

export type Report = (additions?: Additions) => string

function outputLines(name: string, output: string): string[] {
  const lines = stripVTControlCharacters(output).split(/\r?\n/).filter(Boolean)
  const title = `Output of ${name}`
  const shown = linesOf({
    title,
    lines,
    maxLines: OUTPUT_LINES,
    maxLength: SHORT,
    rest: 'standard error',
    keepsLast: true,
  })
  const errorAt = lines.findLastIndex(namesError)
  const isHidden = errorAt >= 0 && errorAt < lines.length - OUTPUT_LINES
  return isHidden ? shown.toSpliced(1, 0, `  ${safeLine(lines[errorAt]!, LONG)}`) : shown
}

export async function reportOf(sources: ReportSources): Promise<Report> {
  const { view, known, since } = sources
  const warnings = [...sources.warnings]
  const events = eventsOf(sources.journals.read()).filter(isTelling)
  const writersOf = (topic: string): string[] =>
    events.flatMap((event) => (event.kind === 'wrote' && event.topic === topic ? writerOf(event) : []))
  // A report matters most when the cluster is broken, so each part may fail alone.
  const notRead = (error: Error): string[] => [`(not read: ${safeLine(error.message, SHORT)})`]
  const part = (lines: () => Promise<string[]>): Promise<string[]> => lines().catch(notRead)
  const contents = view.hasBroker ? contentsOf(view) : []
  const { causes, others } = await observationsOf(sources, contents, events).catch(
    (error): Observations => ({ causes: [], others: notRead(error) }),
  )
  const nodes = view.faultyNodes?.describe()
  if (nodes) (view.hasBroker && view.faultyNodes!.hasQuorum() ? others : causes).unshift(nodes)
  const records = await part(() => recordLines(view, contents, writersOf))
  const findings = await part(async () => (await sources.findings()).map(({ kind, summary }) => `${kind}: ${summary}`))
  const texts = events.map((event) =>
    event.kind === 'wrote' ? textOf({ ...event, clientId: writerOf(event) }) : event.text,
  )
  if (!known.hasSeenClient) texts.push(NO_CLIENT)
  return ({ causes: added = [], outputs = [] } = {}) =>
    [
      `What the broker saw since ${since}`,
      ...linesOf({
        title: 'Likely cause',
        lines: [...new Set([...added, ...causes])],
        maxLines: 3,
        maxLength: LONG,
        rest: '',
      }),
      ...outputs.flatMap(({ name, output }) => outputLines(name, output)),
      ...linesOf({ title: 'Topics', lines: records, maxLines: Infinity, maxLength: SHORT, rest: '' }),
      ...linesOf({
        title: 'Clients',
        lines: texts.length > 0 ? texts : ['none has written, received or committed'],
        maxLines: 10,
        maxLength: SHORT,
        rest: 'activity.events()',
        keepsLast: true,
      }),
      ...linesOf({ title: 'Also seen', lines: others, maxLines: 3, maxLength: LONG, rest: '' }),
      ...linesOf({
        title: 'Warnings',
        lines: warnings,
        maxLines: 2,
        maxLength: LONG,
        rest: 'standard error',
        keepsLast: true,
      }),
      ...linesOf({ title: 'Findings', lines: findings, maxLines: 2, maxLength: LONG, rest: 'findings()' }),
    ].join('\n')
}
