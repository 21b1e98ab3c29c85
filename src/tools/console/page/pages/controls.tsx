import { useState } from 'preact/hooks'
import { call, useAbout, useLoad } from '../api.ts'
import { clockTime, count, dateTime, duration } from '../format.ts'
import { Action, ActionDialog, DialogButton, InstantButton } from '../parts/action.tsx'
import { Checkbox, Input, numberOf, Select, type Values } from '../parts/fields.tsx'
import { Empty, Heading, Section, Show } from '../parts/layout.tsx'
import { NodeButtons } from '../parts/node-buttons.tsx'
import { NOTICEABLE_MS } from '../parts/state-line.tsx'
import { Table } from '../parts/table.tsx'

interface Fault {
  readonly id: number
  readonly description: string
  readonly hits: number
}

/**
 * The faults that the user can switch on and off on this page, as [label, description, fault]. The description must
 * match the broker's wording, because the page uses it to recognize an active fault.
 */
const COMMON_FAULTS = [
  ['Writes fail', 'Produce: NOT_ENOUGH_REPLICAS', { api: 'Produce', error: 'NOT_ENOUGH_REPLICAS' }],
  ['Writes take 2 s', 'Produce: delayed by 2000 ms', { api: 'Produce', delayMs: 2000 }],
  ['Reads disconnect', 'Fetch: disconnected', { api: 'Fetch', disconnect: true }],
  ['Commits fail', 'OffsetCommit: REQUEST_TIMED_OUT', { api: 'OffsetCommit', error: 'REQUEST_TIMED_OUT' }],
] as const

export function ControlsPage() {
  const { hasControls, isReadOnly } = useAbout()
  return (
    <>
      <Heading title="Controls" />
      {hasControls ? (
        <>
          <p class="lead">See what your application does when the broker fails.</p>
          <NodeButtons />
          <Faults />
          <Clock />
          {!isReadOnly && <Reset />}
        </>
      ) : (
        <Empty>
          The controls are off. Start with <code>--controls 0</code> to inject faults, set the clock and reset the
          broker, and add <code>--brokers 3</code> to kill nodes.
        </Empty>
      )}
    </>
  )
}

/** The page may not show yet that the fault is on. */
async function switchOn(description: string, fault: object): Promise<void> {
  const faults = await call<Fault[]>('GET', 'controls/faults')
  if (!faults.some((one) => one.description === description)) await call('POST', 'controls/faults', fault)
}

function Faults() {
  const loaded = useLoad<Fault[]>('controls/faults')
  const { isReadOnly } = useAbout()
  const remove = ({ id }: Fault) => call('DELETE', `controls/faults/${id}`).then(() => 'The fault is removed.')
  const removal = (fault: Fault) =>
    !isReadOnly && (
      <InstantButton class="quiet" run={() => remove(fault)}>
        Remove
      </InstantButton>
    )
  const add = (
    <DialogButton label="Add fault" title="Add a fault">
      <AddFault />
    </DialogButton>
  )
  return (
    <Section title="Faults" actions={add}>
      <Show loaded={loaded}>
        {(faults) => (
          <>
            {!isReadOnly && (
              <div class="card switches">
                {COMMON_FAULTS.map(([label, description, fault]) => {
                  const active = faults.find((each) => each.description === description)
                  const flip = () => (active ? remove(active) : switchOn(description, fault).then(() => `${label}.`))
                  return (
                    <InstantButton key={label} role="switch" aria-checked={active !== undefined} run={flip}>
                      {label}
                    </InstantButton>
                  )
                })}
              </div>
            )}
            <Table
              label="Faults"
              rows={faults}
              keyOf={({ id }) => id}
              empty={isReadOnly && 'No fault is in effect.'}
              columns={[
                { name: 'Fault in effect', style: 'fill', cell: ({ description }) => description },
                { name: 'Hits', style: 'number', cell: ({ hits }) => count(hits) },
                { name: 'Action', style: 'unnamed', cell: removal },
              ]}
            />
          </>
        )}
      </Show>
    </Section>
  )
}

function AddFault() {
  const [effect, setEffect] = useState('error')
  const run = async ({ api, error, delayMs, topic, clientId, times }: Values) => {
    const fault = { api, error, delayMs: numberOf(delayMs), disconnect: effect === 'disconnect' || undefined }
    const added = await call<Fault>('POST', 'controls/faults', { ...fault, topic, clientId, times: numberOf(times) })
    return `In effect: ${added.description}.`
  }
  const effects = { error: 'Answer with an error', delay: 'Answer late', disconnect: 'Close the connection' }
  return (
    <ActionDialog title="Add a fault" confirm="Add" isWide run={run}>
      <div class="row">
        <Input label="API" name="api" initial="Produce" required />
        <Select label="Effect" name="effect" options={effects} initial={effect} onChange={setEffect} />
        {effect === 'error' && <Input label="Error" name="error" initial="NOT_LEADER_OR_FOLLOWER" required />}
        {effect === 'delay' && <Input label="Milliseconds" name="delayMs" type="number" min={0} required />}
      </div>
      <div class="row">
        <Input label="Topic" name="topic" hint="all" />
        <Input label="Client id" name="clientId" hint="all" />
        <Input label="Number of requests" name="times" type="number" min={1} hint="until removed" />
      </div>
    </ActionDialog>
  )
}

function Clock() {
  const { data, atMs = 0 } = useLoad<{ now: string }>('controls/clock')
  const nowMs = data === undefined ? -1 : Date.parse(data.now)
  const run = async ({ advance, keepSessions }: Values) => {
    const { now } = await call<{ now: string }>('POST', 'controls/clock', { advance, keepSessions: !!keepSessions })
    return `The clock says ${clockTime(Date.parse(now))}.`
  }
  return (
    <Section title="Clock">
      <div class="card spread">
        <p>
          {dateTime(nowMs).slice(0, 19)}{' '}
          <span class="muted">
            {nowMs - atMs > NOTICEABLE_MS ? `${duration(nowMs - atMs)} ahead` : 'the real time'}
          </span>
        </p>
        <Action label="Set forward" title="Set the clock forward" run={run}>
          <p>Sessions, transactions and records that are too old then expire at once.</p>
          <Input label="By" name="advance" hint="90s, 2h or 7d" required />
          <Checkbox label="Members of groups keep their sessions" name="keepSessions" />
        </Action>
      </div>
    </Section>
  )
}

const Reset = () => (
  <Section title="Reset">
    <div class="card spread">
      <p>Deletes topics, schemas, groups and faults, and restores what the start options created.</p>
      <Action
        label="Reset"
        title="Reset the broker"
        isDestructive
        run={() => call('POST', 'controls/reset', {}).then(() => 'The broker is reset.')}
      >
        <p>Deletes all topics, records, groups, open transactions and faults for good.</p>
      </Action>
    </div>
  </Section>
)
