import { API_TABLE, apiByKey } from '../../../../protocol/api/index.ts'
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import type { Client, Connection } from '../../../tools/client/client.ts'
import { clusterInfo } from '../../../tools/client/cluster-info.ts'
import { CONNECTION_OPTIONS, connected } from './connection.ts'
import { print, type Tool } from './tool.ts'

export const tool: Tool = {
  about: 'This tool helps to retrieve broker version information.',
  options: CONNECTION_OPTIONS,
  async run(line) {
    line.required('bootstrap-server')
    // Do not retry the connection: health checks and wait loops call this tool, and expect it to fail at once.
    await connected(line, printVersions, { patienceMs: 0 })
    return true
  },
}

async function printVersions(client: Client): Promise<void> {
  await client.topics([])
  for (const { id, host, port, rack, isFenced } of (await clusterInfo(client)).brokers) {
    if (isFenced) continue
    const node = `${host}:${port} (id: ${id} rack: ${rack} isFenced: false)`
    try {
      print(`${node} -> (\n\t${versionLines(await client.broker(id)).join(',\n\t')}\n)`)
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
      print(`${node} -> ERROR: ${error.message}`)
    }
  }
}

function versionLines({ versions }: Connection): string[] {
  const ofBrokers = API_TABLE.filter(({ listeners }) => listeners.some((kind) => kind === 'broker'))
  const keys = new Set([...versions.keys(), ...ofBrokers.map(({ key }) => key)])
  return [...keys].sort((one, other) => one - other).map((key) => versionLine(key, versions.get(key)))
}

function versionLine(key: number, range: readonly [number, number] | undefined): string {
  const api = apiByKey(key)
  const name = `${api?.name ?? 'UNKNOWN'}(${key})`
  if (range === undefined) return `${name}: UNSUPPORTED`
  const [oldest, newest] = range
  const served = `${name}: ${oldest === newest ? oldest : `${oldest} to ${newest}`}`
  if (api === undefined) return served
  if (api.request.newest < oldest) return `${served} [unusable: node too new]`
  if (api.request.oldest > newest) return `${served} [unusable: node too old]`
  return `${served} [usable: ${Math.min(newest, api.request.newest)}]`
}
