import { useState } from 'preact/hooks'
import { call, reloadAll, useAbout, useLoad } from '../api.ts'
import { Action } from './action.tsx'
import { Section } from './layout.tsx'
import { toast, toastError } from './toasts.tsx'

interface ControlledNode {
  readonly id: number
  readonly isRunning: boolean
}

/**
 * Shows buttons that kill and start nodes. The buttons are available only if the cluster runs in the same process as
 * the console.
 */
export function NodeButtons() {
  const { hasNodeControls, isReadOnly } = useAbout()
  const nodes = useLoad<ControlledNode[]>(hasNodeControls && !isReadOnly ? 'controls/nodes' : null).data ?? []
  if (nodes.length === 0) return null
  return (
    <Section title="Kill and start nodes">
      <div class="card actions">
        {nodes.map(({ id, isRunning }) => (isRunning ? <Kill key={id} id={id} /> : <Start key={id} id={id} />))}
      </div>
    </Section>
  )
}

function Kill({ id }: { id: number }) {
  const run = () => call('POST', `controls/nodes/${id}/kill`, {}).then(() => `Node ${id} is killed.`)
  return (
    <Action label={`Kill node ${id}`} title={`Kill node ${id}`} confirm="Kill" style="danger" isDestructive run={run}>
      <p>
        The node ends at once, as after <code>kill -9</code>, and does not hand over its partitions. You can start it
        again with its data.
      </p>
    </Action>
  )
}

function Start({ id }: { id: number }) {
  const [isBusy, setBusy] = useState(false)
  const start = async () => {
    if (isBusy) return
    setBusy(true)
    await call('POST', `controls/nodes/${id}/start`, {}).then(() => toast(`Node ${id} runs again.`), toastError)
    setBusy(false)
    reloadAll()
  }
  return (
    <button type="button" class="primary" aria-disabled={isBusy} onClick={start}>
      Start node {id}
    </button>
  )
}
