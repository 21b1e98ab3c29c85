import type { ComponentChildren } from 'preact'
import type { Config } from '../../answers.ts'
import { type Loaded, topicPath, useLoad } from '../api.ts'
import { duration, size } from '../format.ts'
import { Show, useFilter } from './layout.tsx'
import { Table } from './table.tsx'

const POLICY_MS = 4000

export function useCleanupPolicy(topic: string): Loaded<string> {
  const { data, ...rest } = useLoad<Config[]>(topicPath(topic, '/configs'), { leastMs: POLICY_MS })
  return { ...rest, ...(data && { data: data.find(({ name }) => name === 'cleanup.policy')?.value ?? 'delete' }) }
}

/** Shows the configuration of a topic or a broker as a table. `action` renders the button for each row. */
export function ConfigTable({ path, action }: { path: string; action?(config: Config): ComponentChildren }) {
  const loaded = useLoad<Config[]>(path)
  const [matches, filter] = useFilter('Filter keys')
  return (
    <>
      <div class="toolbar">{filter}</div>
      <Show loaded={loaded}>
        {(configs) => (
          <Table
            label="Configuration"
            rows={configs.filter(({ name }) => matches(name))}
            keyOf={({ name }) => name}
            empty="No key matches the filter."
            columns={[
              { name: 'Key', style: 'mono wrap', cell: ({ name }) => name },
              { name: 'Value', style: 'wrap', cell: (config) => <Value {...config} /> },
              { name: 'Action', style: 'unnamed', cell: (config) => action?.(config) },
            ]}
          />
        )}
      </Show>
    </>
  )
}

/**
 * Converts a config value that is a large number of milliseconds or bytes to a more readable unit. Java's
 * Long.MAX_VALUE becomes "no limit". Returns undefined for all other values.
 */
function readable({ name, value }: Config): string | undefined {
  if (value === '9223372036854775807') return 'no limit'
  if (!(Number(value) >= 1000)) return undefined
  return name.endsWith('.ms') ? duration(Number(value)) : name.endsWith('.bytes') ? size(Number(value)) : undefined
}

const Value = (config: Config) => (
  <>
    {config.isOwn && <span class="tag own">set here</span>}
    <code>{config.value}</code> {readable(config) && <span class="muted">({readable(config)})</span>}
  </>
)
