import type { ComponentChildren } from 'preact'
import type { Health } from '../../answers.ts'

type Tone = 'good' | 'warn' | 'bad' | 'idle'

export const Status = ({ tone, children }: { tone: Tone; children: ComponentChildren }) => (
  <span class={`status ${tone}`}>{children}</span>
)

/** From the worst to the best. */
const HEALTH: Readonly<Record<Health, readonly [Tone, string]>> = {
  offline: ['bad', 'Offline'],
  'under-min-isr': ['bad', 'Below min. ISR'],
  'under-replicated': ['warn', 'Under-replicated'],
  healthy: ['good', 'In sync'],
}

export const healthRank = (health: Health): number => Object.keys(HEALTH).indexOf(health)

export const HealthStatus = ({ health }: { health: Health }) => (
  <Status tone={HEALTH[health][0]}>{HEALTH[health][1]}</Status>
)

const GROUP_TONES: Readonly<Record<string, Tone>> = { Stable: 'good', Empty: 'idle', Dead: 'idle' }

export const GroupStatus = ({ state }: { state: string }) => (
  <Status tone={GROUP_TONES[state] ?? 'warn'}>{state}</Status>
)

/** Returns a name that a client has chosen, which may be empty, so that it can be seen and clicked. */
export const named = (name: string): string => (name.trim() === '' ? JSON.stringify(name) : name)
