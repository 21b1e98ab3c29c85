import { BREAKPOINTS_KEY } from '../../clients/breakpoints.ts'
import type { BrokerConfig } from './config.ts'

export const PROFILE_KEY = 'odradek.profile'
export const PROFILES = ['development', 'production'] as const
export type Profile = (typeof PROFILES)[number]

/**
 * The defaults in which development differs from production (ADR 29). Other code rarely asks for the profile.
 * Those in src/clients/shortcuts.ts hold only for some client libraries.
 * The keys of one row must fit each other, such as an interval and its minimum: if one is set, the row does not apply.
 */
export const DEVELOPMENT_DEFAULTS: readonly Partial<BrokerConfig>[] = [
  // A member learns of a rebalance from its next heartbeat.
  { 'group.consumer.heartbeat.interval.ms': 200, 'group.consumer.min.heartbeat.interval.ms': 200 },
  { 'group.consumer.assignment.interval.ms': 0, 'group.consumer.min.assignment.interval.ms': 0 },
  { 'group.share.heartbeat.interval.ms': 200, 'group.share.min.heartbeat.interval.ms': 200 },
  { 'group.share.assignment.interval.ms': 0, 'group.share.min.assignment.interval.ms': 0 },
  { 'group.streams.heartbeat.interval.ms': 200, 'group.streams.min.heartbeat.interval.ms': 200 },
  { 'group.streams.assignment.interval.ms': 0, 'group.streams.min.assignment.interval.ms': 0 },
  { 'group.streams.initial.rebalance.delay.ms': 0 },
  // A container seldom resolves the machine's name to an address of the machine.
  { 'odradek.advertise.connected.address.enable': true },
  { 'odradek.quorum.start.wait.ms': 0 },
  { 'odradek.auto.recover.enable': true },
  // No operator saves these records in time. Only a lack of space removes them.
  { 'odradek.set.aside.retention.ms': Number.MAX_SAFE_INTEGER },
  { 'odradek.set.aside.retention.bytes': Number.MAX_SAFE_INTEGER },
  { 'odradek.disk.reserve.file.enable': false },
  // A single node has no quorum to protect, and the nodes of a local cluster share their disk.
  { 'odradek.disk.pacing.enable': false },
  // An idle cluster leaves the disk alone.
  { 'metadata.max.idle.interval.ms': 0 },
  // Clients reconnect within a few hundred milliseconds, and an application takes about as long to start again.
  { 'odradek.group.disconnect.grace.ms': 500 },
  { 'odradek.group.new.partitions.rebalance.enable': true },
  { 'odradek.fetch.min.wait.ms': 20 },
  { 'odradek.changes.await.all.brokers.enable': true },
  { 'odradek.clock.skip.standstill.enable': true },
  { [BREAKPOINTS_KEY]: 'suggest' },
  { 'odradek.auto.create.topics.answer': 'warn' },
  { 'odradek.findings.repeats.enable': true },
  { 'odradek.journal.traffic.enable': true },
  { 'odradek.narrator.enable': true },
]

/** Returns the profile that the settings name. Without one, a node that has a quorum configuration is in production. */
function profileOf(settings: ReadonlyMap<string, string>): Profile {
  const named = PROFILES.find((profile) => profile === settings.get(PROFILE_KEY)?.trim())
  const hasQuorum = ['controller.quorum.voters', 'controller.quorum.bootstrap.servers'].some((key) =>
    settings.get(key)?.trim(),
  )
  return named ?? (hasQuorum ? 'production' : 'development')
}

export function defaultsOfProfile(settings: ReadonlyMap<string, string>): Partial<BrokerConfig> {
  const profile = profileOf(settings)
  const rows = profile === 'development' ? [...DEVELOPMENT_DEFAULTS] : []
  // A client at a breakpoint is told from a dead one by its connections, so they must stay open.
  if (settings.get(BREAKPOINTS_KEY)?.trim() === 'on') rows.push({ 'connections.max.idle.ms': -1 })
  const unset = rows.filter((row) => Object.keys(row).every((name) => !settings.has(name)))
  // Repeats are found in the journal's reads and commits.
  const judgesRepeats = settings.get('odradek.findings.repeats.enable')?.trim().toLowerCase() === 'true'
  return Object.assign(
    { [PROFILE_KEY]: profile },
    judgesRepeats && { 'odradek.journal.traffic.enable': true },
    ...unset,
  )
}
