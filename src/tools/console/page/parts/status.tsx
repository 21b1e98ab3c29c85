import type { ComponentChildren } from 'preact'
import type { Health } from '../../answers.ts'
import { InDoubt } from './layout.tsx'

type Tone = 'good' | 'warn' | 'bad' | 'idle'

export const Status = ({ tone, children }: { tone: Tone; children: ComponentChildren }) => (
  <span class={`status ${tone}`}>{children}</span>
)

/** The colour and label of each state of a partition, from the worst state to the best. */
const HEALTH: Readonly<Record<Health, readonly [Tone, string]>> = {
  offline: ['bad', 'Offline'],
  'under-min-isr': ['bad', 'Below min. ISR'],
  'under-replicated': ['warn', 'Under-replicated'],
  healthy: ['good', 'In sync'],
}

export const healthRank = (health: Health): number => Object.keys(HEALTH).indexOf(health)

/** The state of a node or a partition. Trouble here keeps all other marks from being green, whichever data is newer. */
export const ClusterStatus = ({ tone, children }: { tone: Tone; children: ComponentChildren }) => (
  <Status tone={tone}>
    {children}
    {tone !== 'good' && <InDoubt />}
  </Status>
)

export const HealthStatus = ({ health }: { health: Health }) => (
  <ClusterStatus tone={HEALTH[health][0]}>{HEALTH[health][1]}</ClusterStatus>
)

const GROUP_TONES: Readonly<Record<string, Tone>> = { Stable: 'good', Empty: 'idle', Dead: 'idle' }

export const groupTone = (state: string): Tone => GROUP_TONES[state] ?? 'warn'

export const GroupStatus = ({ state }: { state: string }) => <Status tone={groupTone(state)}>{state}</Status>

/**
 * Returns a name for display. An empty or blank name, which a client may choose as its id, is put in quotes so that it
 * is visible and clickable.
 */
export const named = (name: string): string => (name.trim() === '' ? JSON.stringify(name) : name)
