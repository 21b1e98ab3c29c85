// Derives a default for `listeners` from other settings, such as advertised.listeners, as other Kafka Docker images do.
import { DEFAULT_PORT } from '../../node/config/options.ts'
import { entriesOf, type Setting } from './variables.ts'

export interface DerivedListeners {
  readonly settings: Readonly<Record<string, string>>
  /**
   * The ports on which the broker must listen in addition to 9092. The broker cannot tell to which container port
   * Docker forwards clients, so it listens on every likely port.
   */
  readonly extraPorts?: readonly number[]
}

export function derivedListeners(setting: Setting): DerivedListeners {
  // Apache Kafka 3.0 removed the settings `port` and `advertised.host.name`. They are read here because users of the
  // image wurstmeister/kafka still set them. A `port` that is not a number is ignored, because Kubernetes sets the
  // corresponding variable KAFKA_PORT to a URL.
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
  // The advertised port may be a port inside the container, or a host port that Docker forwards. To cover both cases,
  // listen on the advertised port, on 9092, and on the port from KAFKA_PORT.
  const advertisedPort = Number(/:(\d+)$/.exec(entries[0] ?? '')?.[1] ?? 0)
  if (advertisedPort === 0) return { settings: { ...settings, listeners: `PLAINTEXT://:${port}` } }
  const extraPorts = [...new Set([advertisedPort, Number(port)])].filter((one) => one !== DEFAULT_PORT && one !== 0)
  return {
    settings: { ...settings, listeners: `PLAINTEXT://:${DEFAULT_PORT}` },
    ...(extraPorts.length > 0 && { extraPorts }),
  }
}
