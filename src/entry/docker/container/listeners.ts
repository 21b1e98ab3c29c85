// Derives a default for `listeners` from other settings, such as advertised.listeners, as other Kafka Docker images do.
import { DEFAULT_PORT } from '../../../node/config/options.ts'
import { entriesOf, type Setting } from './variables.ts'

export interface DerivedListeners {
  readonly settings: Readonly<Record<string, string>>
  /**
   * The ports to listen on in addition to 9092. The broker cannot see Docker's port mapping, so it listens on every
   * port to which Docker is likely to forward clients.
   */
  readonly extraPorts?: readonly number[]
}

export function derivedListeners(setting: Setting): DerivedListeners {
  // Users of the wurstmeister/kafka image still set `port` and `advertised.host.name`, although Apache Kafka 3.0
  // removed both. Ignore a non-numeric port: Kubernetes sets KAFKA_PORT to a URL when there is a service named "kafka".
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
  // Clients may reach the advertised port directly, or Docker may forward that port to a different one in the
  // container. The broker cannot tell which, so it listens on all likely ports: the advertised port, 9092 and
  // KAFKA_PORT.
  const advertisedPort = Number(/:(\d+)$/.exec(entries[0] ?? '')?.[1] ?? 0)
  if (advertisedPort === 0) return { settings: { ...settings, listeners: `PLAINTEXT://:${port}` } }
  const extraPorts = [...new Set([advertisedPort, Number(port)])].filter((one) => one !== DEFAULT_PORT && one !== 0)
  return {
    settings: { ...settings, listeners: `PLAINTEXT://:${DEFAULT_PORT}` },
    ...(extraPorts.length > 0 && { extraPorts }),
  }
}
