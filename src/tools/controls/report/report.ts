// Tells the author of a failed test what the broker has seen of it. It is loaded at the first use.

import { OWN_CLIENT_ID } from '../../../clients/identity.ts'
import type { EventKind } from '../../../journal/events.ts'
import { textOf } from '../../../journal/text.ts'
import type { PublicFinding } from '../../findings/finding.ts'
import type { GroupSources } from '../application/group-progress.ts'
import type { SeenEvent } from '../controls.ts'
import { eventsOf } from '../events.ts'
import type { MessageSources } from '../waits/message-waits.ts'
import { likelyCauses } from './causes.ts'
import { linesOf, safeLine } from './lines.ts'
import { contentsOf, recordLines } from './records.ts'

const [SHORT, LONG] = [150, 450]
const QUIET_KINDS: readonly EventKind[] = ['connected', 'disconnected', 'cleared', 'removed']

const isTelling = (event: SeenEvent): boolean =>
  !QUIET_KINDS.includes(event.kind) && !(event.kind === 'topic-created' && event.clientId === undefined)

const writerOf = ({ clientId }: { readonly clientId: string }): string =>
  clientId === OWN_CLIENT_ID ? 'the test' : `client ${clientId}`

export interface ReportSources extends GroupSources, MessageSources {
  /** What has begun the test, such as `clear()`. */
  readonly since: string
  /** The topics of the options. */
  readonly listedTopics: readonly string[]
  readonly warnings: readonly string[]
  findings(): Promise<PublicFinding[]>
}

export async function reportOf(sources: ReportSources): Promise<string> {
  const { view, since, warnings } = sources
  const events = eventsOf(sources.journals.read()).filter(isTelling)
  const writersOf = (topic: string): string[] =>
    events.flatMap((event) => (event.kind === 'wrote' && event.topic === topic ? writerOf(event) : []))
  // A report matters most when the cluster is broken, so each part may fail alone.
  const part = (lines: () => Promise<string[]>): Promise<string[]> =>
    lines().catch((error: Error) => [`(not read: ${safeLine(error.message, SHORT)})`])
  const contents = view.hasBroker ? contentsOf(view) : []
  const nodes = view.faultyNodes?.describe()
  const causes = [...(nodes ? [nodes] : []), ...(await part(() => likelyCauses(sources, contents, events)))]
  const records = await part(() => recordLines(view, contents, writersOf))
  const findings = await part(async () => (await sources.findings()).map(({ kind, summary }) => `${kind}: ${summary}`))
  const texts = events.map((event) =>
    event.kind === 'wrote' ? textOf({ ...event, clientId: writerOf(event) }) : event.text,
  )
  return [
    `What the broker saw since ${since}`,
    ...linesOf({ title: 'Likely cause', lines: causes, maxLines: 3, maxLength: LONG, rest: '' }),
    ...linesOf({ title: 'Topics', lines: records, maxLines: Infinity, maxLength: SHORT, rest: '' }),
    ...linesOf({
      title: 'Clients',
      lines: texts.length > 0 ? texts : ['none has written, received or committed'],
      maxLines: 10,
      maxLength: SHORT,
      rest: 'activity.events()',
      keepsLast: true,
    }),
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
