// The one answer to "which client is this?", for the shortcuts, the observer, the journal, the findings and chaos runs.
import { isLoopback } from '../base/loopback.ts'

/** All loopback addresses are one host: a client may use IPv4 for one connection to `localhost`, and IPv6 for the next. */
export const hostKey = (host: string): string => (isLoopback(host) ? 'localhost' : host)

/** A client is a client id on a host. Several processes can share both, as with a library's default id. */
export const clientKey = ({ host, clientId }: { readonly host: string; readonly clientId: string }): string =>
  `${hostKey(host)} ${clientId}`

export const clientText = (clientId: string): string =>
  clientId === '' ? 'a client without an id' : `client ${clientId}`

/**
 * A tool only looks at the cluster. A service reads or writes for Odradek itself. Other nodes have no role, since they
 * are no clients: see `isFromNode`.
 */
export type Role = 'application' | 'tool' | 'service'

export const CONSOLE_CLIENT_ID = 'odradek-console'
/** Of `odradek doctor`, `healthcheck`, `watch` and `trace`. */
export const DOCTOR_CLIENT_ID = 'odradek-doctor'
export const DUMP_CLIENT_ID = 'odradek-dump'
/** The load of a dump asks brokers in other processes with this id. */
export const LOAD_CLIENT_ID = 'odradek-load'
export const REGISTRY_CLIENT_ID = '__odradek_schema_registry'
/** What the journal calls a writer inside the broker's process, such as `produce()` of a test. */
export const OWN_CLIENT_ID = 'odradek'
/** Of the other commands, such as `odradek produce`. They count as the application. */
export const CLI_CLIENT_ID = 'odradek-cli'

const ROLES: ReadonlyMap<string, Role> = new Map([
  [CONSOLE_CLIENT_ID, 'tool'],
  [DOCTOR_CLIENT_ID, 'tool'],
  [DUMP_CLIENT_ID, 'service'],
  [LOAD_CLIENT_ID, 'service'],
  [REGISTRY_CLIENT_ID, 'service'],
])

/** Returns the role that a client id claims. The witness grants that of a tool only with the right to diagnostics. */
export const claimedRole = (clientId: string): Role => ROLES.get(clientId) ?? 'application'

/** The default ids of `odradek consume`, kafka-console-consumer and kcat, with which a developer looks at records. */
const LOOKING_CLIENT_IDS: readonly string[] = [CLI_CLIENT_ID, 'console-consumer', 'rdkafka', 'kcat']

/** Those of Kafdrop, kafka-ui, kafbat UI and Redpanda Console. */
const WEB_UI_CLIENT_ID = /^(kafdrop-consumer|(kafka|kafbat)-ui-consumer-\d+|redpanda-console)$/

/** An application may have such an id too, so this tells only about a reader outside of groups. */
export const isLookingClient = (clientId: string): boolean =>
  LOOKING_CLIENT_IDS.includes(clientId) || WEB_UI_CLIENT_ID.test(clientId)

const DEFAULT_CLIENT_ID = /^(|kafkajs|kgo|sarama|(aiokafka|kafka-python)-\d[\w.]*)$/

/** Returns whether all programs with one library have this id unless they set another. */
export const isDefaultClientId = (clientId: string): boolean =>
  isLookingClient(clientId) || DEFAULT_CLIENT_ID.test(clientId)

/** kafka-console-consumer makes up a group for each run. */
export const isLookingGroup = (groupId: string): boolean => /^console-consumer-\d+$/.test(groupId)
