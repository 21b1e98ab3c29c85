// Derives a default for `listeners` from other settings, such as advertised.listeners, as other Kafka Docker images do.
import { DEFAULT_PORT } from '../../node/config/options.ts'
import { entriesOf, type Setting } from './variables.ts'

export interface DerivedListeners {
  readonly settings: Readonly<Record<string, string>>
  /** An additional port on which the listener at the default port 9092 also accepts connections. */
  readonly secondPort?: number
}

export function derivedListeners(setting: Setting): DerivedListeners {
  // Users of the image wurstmeister/kafka still set `port` and `advertised.host.name`, which Apache Kafka 3.0 removed.
  // A port that is not a number is ignored, because Kubernetes sets KAFKA_PORT to a URL.
  const port = /^\d+$/.exec(setting('port') ?? '')?.[0] ?? String(DEFAULT_PORT)
  const host = setting('advertised.host.name')
  const advertised =
    setting('advertised.listeners') ?? (host && `PLAINTEXT://${host}:${setting('advertised.port') || port}`)
  const settings = advertised ? { 'advertised.listeners': advertised } : {}
  if (setting('listeners') !== undefined) return { settings }

  const entries = entriesOf(advertised ?? '')
  if (entries.length > 1 || entries.some((entry) => !/^PLAINTEXT:/i.test(entry))) {
    const listeners = entries.map((entry) => entry.replace(/:\/\/.*:/, '://:')).join()
    return { settings: { ...settings, listeners } }
  }
  // If only one port is advertised, it may be the port inside the container, or the host port to which Docker maps
  // 9092. The broker cannot tell which, so it listens on both that port and 9092.
  const secondPort = Number(/:(\d+)$/.exec(entries[0] ?? '')?.[1] ?? 0)
  if (secondPort === 0 || secondPort === DEFAULT_PORT)
    return { settings: { ...settings, listeners: `PLAINTEXT://:${secondPort || port}` } }
  return { settings: { ...settings, listeners: `PLAINTEXT://:${DEFAULT_PORT}` }, secondPort }
}
