import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Acl, Quota, User } from '../../answers.ts'
import { withQuery } from '../address.ts'
import { call, useAbout, useLoad } from '../api.ts'
import { counted } from '../format.ts'
import { Action, ActionDialog, DialogButton } from '../parts/action.tsx'
import { Input, Select, type Values } from '../parts/fields.tsx'
import { Heading, Notice, Section, Show } from '../parts/layout.tsx'
import { Status } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'

const RESOURCE_TYPES = ['TOPIC', 'GROUP', 'CLUSTER', 'TRANSACTIONAL_ID', 'DELEGATION_TOKEN', 'USER']
const OPERATIONS = [
  ...['READ', 'WRITE', 'DESCRIBE', 'CREATE', 'DELETE', 'ALTER', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS', 'ALL'],
  ...['CLUSTER_ACTION', 'IDEMPOTENT_WRITE', 'CREATE_TOKENS', 'DESCRIBE_TOKENS', 'TWO_PHASE_COMMIT'],
]
const QUOTAS = [
  ...['producer_byte_rate', 'consumer_byte_rate', 'request_percentage'],
  ...['controller_mutation_rate', 'connection_creation_rate'],
]

export const AccessPage = () => (
  <>
    <Heading title="Access" />
    <Acls />
    <Users />
    <Quotas />
  </>
)

/** Returns a table column that has a button for deleting the item in each row. */
const removal = <Row,>(
  what: (row: Row) => string,
  path: (row: Row) => string,
  effect: (row: Row) => ComponentChildren = () => <p>This takes effect at once.</p>,
): Column<Row> => ({
  name: 'Action',
  style: 'unnamed',
  cell: (row) => (
    <Action
      label="Remove"
      title={`Remove ${what(row)}`}
      style="quiet"
      isDestructive
      run={() => call('DELETE', path(row)).then(() => `Removed ${what(row)}.`)}
    >
      {effect(row)}
    </Action>
  ),
})

function Acls() {
  const loaded = useLoad<Acl[]>('acls')
  const add = (values: Values) => call('POST', 'acls', values).then(() => `The ACL of ${values.principal} is added.`)
  const action = loaded.data && (
    <Action label="Add ACL" title="Add an ACL" confirm="Add" isWide run={add}>
      <div class="row">
        <Input label="Principal" name="principal" hint="User:alice" required />
        <Select label="Permission" name="permission" options={['ALLOW', 'DENY']} />
        <Select label="Operation" name="operation" options={OPERATIONS} />
      </div>
      <div class="row">
        <Select label="Resource" name="resourceType" options={RESOURCE_TYPES} />
        <Select label="Pattern" name="patternType" options={['LITERAL', 'PREFIXED']} />
        <Input label="Name" name="resourceName" hint="a name, *, or kafka-cluster" required />
      </div>
      <Input label="Host" name="host" initial="*" required />
    </Action>
  )
  return (
    <Section title="ACLs" actions={action}>
      <Show loaded={loaded}>
        {(acls) => (
          <Table<Acl>
            label="ACLs"
            rows={acls}
            keyOf={(acl) => JSON.stringify(acl)}
            empty="There are no ACLs."
            columns={[
              { name: 'Principal', style: 'name', cell: ({ principal }) => principal },
              {
                name: 'Permission',
                style: 'wrap',
                cell: ({ permission, operation }) => (
                  <Status tone={permission === 'ALLOW' ? 'good' : 'bad'}>{`${permission} ${operation}`}</Status>
                ),
              },
              {
                name: 'Resource',
                style: 'wrap',
                cell: ({ resourceType, resourceName, patternType }) => (
                  <>
                    <span class="tag">{patternType === 'PREFIXED' ? `${resourceType} prefix` : resourceType}</span>
                    {resourceName}
                  </>
                ),
              },
              { name: 'Host', style: 'minor', cell: ({ host }) => host },
              removal(
                ({ principal, permission, operation, resourceType, patternType, resourceName, host }) =>
                  `${permission} ${operation} of ${principal} on ${resourceType}${patternType === 'PREFIXED' ? ' prefix' : ''} ${resourceName}${host === '*' ? '' : ` from ${host}`}`,
                (acl) => withQuery('acls', acl),
              ),
            ]}
          />
        )}
      </Show>
    </Section>
  )
}

const OldLogins = () => (
  <p>
    {useAbout().isInBroker
      ? 'This console refuses the old password at once.'
      : 'This console refuses changes with the old password at once, and reads within a minute.'}{' '}
    Kafka clients that are logged in stay connected until they must log in again.
  </p>
)

/** Counts the ACLs of a user. There are none without an authorizer. */
function useAclCount(name: string): number {
  const { data = [] } = useLoad<Acl[]>('acls', { once: true })
  return data.filter(({ principal }) => principal === `User:${name}`).length
}

function UserRemoval({ name }: { name: string }) {
  const acls = useAclCount(name)
  return (
    <>
      {useAbout().user === name && <Notice tone="bad">This is your own account. You will be logged out.</Notice>}
      <OldLogins />
      {acls > 0 && (
        <Notice>
          User:{name} keeps {counted(acls, 'ACL')}, and a new user of this name inherits {acls === 1 ? 'it' : 'them'}.
          Remove {acls === 1 ? 'it' : 'them'} under ACLs.
        </Notice>
      )}
    </>
  )
}

const SET_PASSWORD = 'Create a user, or change its password'

function SetPassword({ users }: { users: readonly User[] }) {
  const [name, setName] = useState('')
  const acls = useAclCount(name)
  const { isInBroker } = useAbout()
  const known = users.find((one) => one.name === name)
  const exists = known !== undefined
  const run = ({ password }: Values) =>
    call('POST', 'users', { name, password, exists: known?.isStored ?? false }).then(
      () => `The password of ${name} is set.`,
    )
  return (
    <ActionDialog title={SET_PASSWORD} confirm="Set password" run={run}>
      <Input label="Name" name="name" required onChange={setName} />
      <Input label="Password" name="password" type="password" required />
      {exists && <Notice>User {name} exists, and its password is replaced.</Notice>}
      {exists ? (
        <OldLogins />
      ) : (
        <p class="muted">
          {isInBroker ? 'Users of PLAIN' : 'Users from --sasl or a JAAS configuration'} are not listed. If one has this
          name, it logs in with this password for SCRAM.
        </p>
      )}
      {!exists && acls > 0 && (
        <Notice>
          The new user inherits {counted(acls, 'ACL')} of User:{name}.
        </Notice>
      )}
    </ActionDialog>
  )
}

function Users() {
  const loaded = useLoad<User[]>('users')
  const action = loaded.data && (
    <DialogButton label="Set password" title={SET_PASSWORD}>
      <SetPassword users={loaded.data} />
    </DialogButton>
  )
  return (
    <Section title="SCRAM users" actions={action}>
      <Show loaded={loaded}>
        {(users) => (
          <Table<User>
            label="Users"
            rows={users}
            keyOf={({ name }) => name}
            empty="There are no SCRAM users. Users of PLAIN are not listed here."
            columns={[
              { name: 'Name', style: 'name', cell: ({ name }) => name },
              {
                name: 'Mechanisms',
                style: 'fill',
                cell: ({ mechanisms, isStored }) => mechanisms.join(', ') + (isStored ? '' : ', from --sasl'),
              },
              removal(
                ({ name }) => `user ${name}`,
                ({ name }) => withQuery('users', { name }),
                ({ name }) => <UserRemoval name={name} />,
              ),
            ]}
          />
        )}
      </Show>
    </Section>
  )
}

function quotaName({ key, user, clientId, ip }: Omit<Quota, 'value'>): string {
  const parts = Object.entries({ user, client: clientId, address: ip }).filter(([, name]) => name !== null)
  return `${key} of ${parts.map((part) => part.join(' ')).join(' and ')}`
}

function Quotas() {
  const loaded = useLoad<Quota[]>('quotas')
  const set = async (values: Values) => {
    const { user = null, clientId = null, ip = null, key = '' } = values
    const name = quotaName({ user, clientId, ip, key })
    const was = String(loaded.data?.find((one) => quotaName(one) === name)?.value ?? '')
    await call('POST', 'quotas', { ...values, value: Number(values.value), was })
    return `${name} is set.`
  }
  const action = loaded.data && (
    <Action label="Set quota" title="Set a quota" isWide run={set}>
      <p>
        Name a user, a client id or both, or else an address. {'<default>'} means each that has no quota of its own.
      </p>
      <div class="row">
        <Input label="User" name="user" />
        <Input label="Client id" name="clientId" />
        <Input label="IP address" name="ip" />
      </div>
      <div class="row">
        <Select label="Quota" name="key" options={QUOTAS} />
        <Input label="Value" name="value" type="number" min={0} step="any" required />
      </div>
    </Action>
  )
  return (
    <Section title="Quotas" actions={action}>
      <Show loaded={loaded}>
        {(quotas) => (
          <Table<Quota>
            label="Quotas"
            rows={quotas}
            keyOf={(quota) => JSON.stringify(quota)}
            empty="There are no quotas."
            columns={[
              { name: 'User', style: 'name', cell: ({ user }) => user ?? '–' },
              { name: 'Client id', style: 'name', cell: ({ clientId }) => clientId ?? '–' },
              { name: 'IP address', cell: ({ ip }) => ip ?? '–' },
              { name: 'Quota', style: 'fill mono', cell: ({ key }) => key },
              { name: 'Value', style: 'number', cell: ({ value }) => value.toLocaleString('en-US') },
              removal<Quota>(quotaName, ({ value, ...quota }) => withQuery('quotas', { ...quota, was: value })),
            ]}
          />
        )}
      </Show>
    </Section>
  )
}
