import { call, useAbout, useLoad } from '../api.ts'
import { Action, InstantButton } from './action.tsx'
import { Section } from './layout.tsx'

interface ControlledNode {
  readonly id: number
  readonly roles: readonly ('broker' | 'controller')[]
  readonly isRunning: boolean
  readonly isStalled: boolean
}

/**
 * Shows buttons that kill and start nodes, and that stall and release brokers. The buttons are available only if the
 * cluster runs in the same process as the console.
 */
export function NodeButtons() {
  const { hasNodeControls, isReadOnly } = useAbout()
  const nodes = useLoad<ControlledNode[]>(hasNodeControls && !isReadOnly ? 'controls/nodes' : null).data ?? []
  if (nodes.length === 0) return null
  const brokers = nodes.filter(({ roles, isRunning }) => isRunning && roles.includes('broker'))
  return (
    <Section title="Kill and stall nodes">
      <div class="card actions">
        {nodes.map(({ id, roles, isRunning }) =>
          isRunning ? (
            <Kill key={id} id={id} noun={roles.includes('broker') ? 'node' : 'controller'} />
          ) : (
            <Control key={id} id={id} action="start" />
          ),
        )}
        {brokers.map(({ id, isStalled }) => (
          <Control key={`stall ${id}`} id={id} action={isStalled ? 'release' : 'stall'} />
        ))}
      </div>
      <p class="note">A stalled broker stays alive and leads its partitions, but fetches nothing as a follower.</p>
    </Section>
  )
}

function Kill({ id, noun }: { id: number; noun: string }) {
  const run = () => call('POST', `controls/nodes/${id}/kill`, {}).then(() => `Node ${id} is killed.`)
  return (
    <Action
      label={`Kill ${noun} ${id}`}
      title={`Kill ${noun} ${id}`}
      confirm="Kill"
      style="danger"
      isDestructive
      run={run}
    >
      <p>
        The node ends at once, as after <code>kill -9</code>, and does not hand over its partitions. You can start it
        again with its data.
      </p>
    </Action>
  )
}

/** The controls that need no confirmation. Those that end a failure stand out. */
const CONTROLS = {
  start: { label: 'Start node', outcome: 'runs again', style: 'primary' },
  stall: { label: 'Stall broker', outcome: 'has stopped fetching', style: '' },
  release: { label: 'Release broker', outcome: 'fetches again', style: 'primary' },
}

function Control({ id, action }: { id: number; action: keyof typeof CONTROLS }) {
  const { label, outcome, style } = CONTROLS[action]
  const run = () => call('POST', `controls/nodes/${id}/${action}`, {}).then(() => `Node ${id} ${outcome}.`)
  return (
    <InstantButton class={style} run={run}>
      {label} {id}
    </InstantButton>
  )
}
