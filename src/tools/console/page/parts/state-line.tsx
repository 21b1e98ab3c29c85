// The state of the cluster, which every page shows in one line above its content.
import { createContext } from 'preact'
import { useContext, useEffect, useRef } from 'preact/hooks'
import type { About, Findings, State } from '../../answers.ts'
import { link } from '../address.ts'
import { fresh, type Loaded, reloadOutdated, useAbout, useLoad } from '../api.ts'
import { counted, duration, nodesText } from '../format.ts'
import { Status } from './status.tsx'

/** The longest delay before the page polls the cluster's state again. */
export const MOST_STATE_MS = 2500
/**
 * The page waits at least this long before it reloads the findings (the problems detected in the cluster). Findings are
 * expensive for the brokers to compute.
 */
const LEAST_FINDINGS_MS = 5000
/** How far the broker's clock must be ahead of real time before the page points it out. */
export const NOTICEABLE_MS = 5000
/**
 * The status line describes at most this many disk or partition problems. If there are more, it shows only their count.
 */
const SHOWN_TROUBLES = 1

interface Watched {
  readonly state: Loaded<State>
  readonly findings: Loaded<Findings>
}

export const WatchContext = createContext<Watched>({ state: {}, findings: {} })
export const useWatched = (): Watched => useContext(WatchContext)

/**
 * Loads the cluster's state and the problems that have been detected in the cluster. A change in the cluster's state
 * makes the page reload all of its data immediately.
 */
export function useWatch(): Watched {
  const state = useLoad<State>('state', { mostMs: MOST_STATE_MS })
  const findings = useLoad<Findings>('findings', { leastMs: LEAST_FINDINGS_MS })
  const { data, error } = state
  const signature = error
    ? 'error'
    : data && JSON.stringify([data.down, data.silent, data.troubles.map(({ kind }) => kind)])
  const last = useRef(signature)
  useEffect(() => {
    if (last.current !== undefined && last.current !== signature) reloadOutdated()
    last.current = signature
  }, [signature])
  return { state, findings }
}

/**
 * Returns whether the cluster is known to be healthy: the page's data is up to date, and every health check ran and
 * passed.
 */
export function isWell(loaded: Loaded<State>): boolean {
  const state = fresh(loaded)
  return state !== undefined && state.troubles.length + state.unchecked.length === 0
}

export const lacksController = (state: State | undefined): boolean =>
  state?.troubles.some(({ kind }) => kind === 'no-quorum') ?? false

/**
 * Returns the text to show in place of an empty list. That is normally `otherwise`. A user who is restricted by ACLs is
 * told that the ACLs may be hiding items.
 */
export function useEmptyText(nouns: string, otherwise: string): string {
  const { user } = useAbout()
  const isRestricted = useWatched().state.data?.unchecked.some((text) => text.includes('AUTHORIZATION_FAILED'))
  return isRestricted ? `There are no ${nouns} that the ACLs allow ${user ?? 'this console'} to see.` : otherwise
}

interface Remark {
  readonly tone: 'warn' | 'bad' | 'idle'
  readonly text: string
  readonly page: string
}

function remarksOfSilence(ids: readonly number[]): Remark[] {
  if (ids.length === 0) return []
  const text = `${nodesText(ids).replace('n', 'N')} ${ids.length === 1 ? 'does' : 'do'} not answer.`
  return [{ tone: 'warn', text, page: 'cluster' }]
}

/** A late answer proves no failure: the console yields to the clients of a busy broker. */
function remarkWithoutState({ error, isLate }: Loaded<State>): Remark {
  if (error) return { tone: 'bad', text: 'The cluster does not answer, so its state is unknown.', page: 'cluster' }
  return { tone: 'idle', text: isLate ? 'Still checking the cluster…' : 'Checking the cluster…', page: 'cluster' }
}

function remarksOfState(loaded: Loaded<State>): Remark[] {
  const state = fresh(loaded)
  if (state === undefined) return [remarkWithoutState(loaded)]
  const { down, silent, troubles, unchecked } = state
  const remarks: Remark[] = []
  if (down.length > 0) {
    const how = troubles.some(({ summary }) => summary.includes(' is cut off ')) ? 'down or cut off' : 'down'
    const text = `${nodesText(down).replace('n', 'N')} ${down.length === 1 ? 'is' : 'are'} ${how}.`
    remarks.push({ tone: 'warn', text, page: 'cluster' })
  }
  remarks.push(...remarksOfSilence(silent))
  if (lacksController(state)) remarks.push({ tone: 'bad', text: 'There is no active controller.', page: 'cluster' })
  if (state.steppedBack !== null)
    remarks.push({ tone: 'warn', text: `Broker ${state.steppedBack} has stepped back.`, page: '' })
  const others = troubles.filter(
    ({ kind }) => !['broker-down', 'controller-down', 'no-quorum', 'stepped-back'].includes(kind),
  )
  const toneOf = (some: typeof others) => (some.some(({ severity }) => severity === 'error') ? 'bad' : 'warn')
  // Keep the status line short. If describing each problem would make the line too long, show only a count, such as "3
  // problems with partitions".
  if (others.length > SHOWN_TROUBLES || (others.length > 0 && remarks.length > 1))
    remarks.push({
      tone: toneOf(others),
      text: `${counted(others.length, 'problem')} with ${others.some(({ kind }) => kind.startsWith('disk-')) ? 'disks or partitions' : 'partitions'}.`,
      page: '',
    })
  else remarks.push(...others.map(({ summary }): Remark => ({ tone: toneOf(others), text: summary, page: '' })))
  if (remarks.length === 0 && unchecked.length > 0)
    remarks.push({ tone: 'idle', text: 'Not all of the cluster could be checked.', page: 'cluster' })
  return remarks
}

function remarksOfControls({ faults, stalled, clockAheadMs, hasControls }: About): Remark[] {
  const isNamed = faults.length === 1 && hasControls
  const texts = [
    faults.length > 0 && (isNamed ? `A fault is on: ${faults[0]}.` : `${counted(faults.length, 'fault')} switched on.`),
    ...stalled.map((id) => `Broker ${id} is stalled.`),
    clockAheadMs > NOTICEABLE_MS && `The broker's clock was advanced by ${duration(clockAheadMs)}.`,
  ]
  return texts.flatMap((text) => (text ? { tone: 'warn', text, page: 'controls' } : []))
}

export function StateLine() {
  const { state } = useWatched()
  const about = useAbout()
  const remarks = [...remarksOfState(state), ...remarksOfControls(about)]
  const isUndisturbed = about.faults.length + about.stalled.length === 0
  const tone = ['bad', 'warn'].find((each) => remarks.some((remark) => remark.tone === each)) ?? 'idle'
  const brokers = state.data?.brokers.length
  return (
    <div class={`state-line ${tone} ${isWell(state) && isUndisturbed ? '' : 'in-doubt'}`} aria-live="polite">
      {remarks.length === 0 && (
        <a href={link('cluster')}>
          <Status tone="good">{brokers === 1 ? 'The broker is up.' : `All ${brokers} brokers are up.`}</Status>
        </a>
      )}
      {remarks.map(({ tone, text, page }) => (
        <a key={text} href={link(page)}>
          <Status tone={tone}>{text}</Status>
        </a>
      ))}
    </div>
  )
}

/** Shows the number of detected problems beside the navigation link to the overview page. */
export function FindingCount() {
  const findings = fresh(useWatched().findings)?.findings ?? []
  if (findings.length === 0) return null
  const text = counted(findings.length, 'finding')
  return (
    <span class={`tag ${findings[0]!.severity === 'error' ? 'bad' : 'warn'}`} role="img" title={text} aria-label={text}>
      {findings.length}
    </span>
  )
}
