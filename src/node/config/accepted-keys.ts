import {
  boolean,
  type ConfigTable,
  className,
  configTable,
  double,
  int,
  LONG_MAX,
  list,
  long,
  password,
  short,
  string,
} from '../../base/config.ts'

/** Returns the fields that mark a config key as accepted but ignored. `why` becomes part of the key's documentation. */
const inert = (why: string) => ({ inert: true, doc: `Accepted without effect: ${why}.` }) as const
const THREADS = inert('one event loop does the work of those threads')
const TLS = inert('TLS is that of OpenSSL, not of a Java provider')
const LOGINS = inert('Kerberos, assertions for OAuth and login classes are not supported')
const ASSIGNORS = inert('assignments are computed on the event loop')
const WARM_UPS = inert('no warm-up tasks are assigned, as in Apache Kafka 4.4')
const REMOTE_STORAGE = inert('tiered storage is built in, with fixed limits and the inter-broker listener')
const METRICS = inert('metrics are served at odradek.admin.listener')
const PLUGINS = inert('Java classes are not loaded')
/** `restrictions.ts` judges these. */
const RESTRICTS = {
  inert: true,
  doc: 'Java classes are not loaded, so another value than the default stops the start of a node that would use it.',
} as const
const OTHERS = inert('Odradek does not use it')

const isAssertionAlgorithm = (name: string) =>
  ['ES256', 'RS256'].includes(name.toUpperCase()) ? undefined : 'expected ES256 or RS256'

let table: ConfigTable | undefined

/**
 * Returns the broker configs of Apache Kafka 4.4 that have no effect in Odradek. Their values are validated, and
 * DescribeConfigs shows them. The table is built on first use, since most nodes never need it.
 */
export function acceptedKeys(): ConfigTable {
  table ??= configTable({
    'background.threads': int({ default: 10, min: 1, update: 'cluster-wide', ...THREADS }),
    'num.io.threads': int({ default: 8, min: 1, update: 'cluster-wide', ...THREADS }),

    'ssl.engine.factory.class': className({ default: null, update: 'per-broker', ...RESTRICTS }),
    'ssl.keymanager.algorithm': string({ default: 'SunX509', update: 'per-broker', ...TLS }),
    'ssl.provider': string({ default: null, update: 'per-broker', ...TLS }),
    'ssl.secure.random.implementation': string({ default: null, update: 'per-broker', ...TLS }),
    'ssl.trustmanager.algorithm': string({ default: 'PKIX', update: 'per-broker', ...RESTRICTS }),

    'sasl.client.callback.handler.class': className({ default: null, ...LOGINS }),
    'sasl.kerberos.kinit.cmd': string({ default: '/usr/bin/kinit', update: 'per-broker', ...LOGINS }),
    'sasl.kerberos.min.time.before.relogin': long({ default: 60000, update: 'per-broker', ...LOGINS }),
    'sasl.kerberos.principal.to.local.rules': list({ default: ['DEFAULT'], update: 'per-broker', ...LOGINS }),
    'sasl.kerberos.service.name': string({ default: null, update: 'per-broker', ...LOGINS }),
    'sasl.kerberos.ticket.renew.jitter': double({ default: 0.05, update: 'per-broker', ...LOGINS }),
    'sasl.kerberos.ticket.renew.window.factor': double({ default: 0.8, update: 'per-broker', ...LOGINS }),
    'sasl.login.callback.handler.class': className({ default: null, ...LOGINS }),
    'sasl.login.class': className({ default: null, ...LOGINS }),
    'sasl.login.connect.timeout.ms': int({ default: null, ...LOGINS }),
    'sasl.login.read.timeout.ms': int({ default: null, ...LOGINS }),
    'sasl.login.refresh.buffer.seconds': short({ default: 300, update: 'per-broker', ...LOGINS }),
    'sasl.login.refresh.min.period.seconds': short({ default: 60, update: 'per-broker', ...LOGINS }),
    'sasl.login.refresh.window.factor': double({ default: 0.8, update: 'per-broker', ...LOGINS }),
    'sasl.login.refresh.window.jitter': double({ default: 0.05, update: 'per-broker', ...LOGINS }),
    'sasl.login.retry.backoff.max.ms': long({ default: 10000, ...LOGINS }),
    'sasl.login.retry.backoff.ms': long({ default: 100, ...LOGINS }),
    'sasl.oauthbearer.assertion.algorithm': string({ default: 'RS256', validate: isAssertionAlgorithm, ...LOGINS }),
    'sasl.oauthbearer.assertion.claim.aud': string({ default: null, ...LOGINS }),
    'sasl.oauthbearer.assertion.claim.exp.seconds': int({ default: 300, min: 0, max: 86400, ...LOGINS }),
    'sasl.oauthbearer.assertion.claim.iss': string({ default: null, ...LOGINS }),
    'sasl.oauthbearer.assertion.claim.jti.include': boolean({ default: false, ...LOGINS }),
    'sasl.oauthbearer.assertion.claim.nbf.seconds': int({ default: 60, min: 0, max: 3600, ...LOGINS }),
    'sasl.oauthbearer.assertion.claim.sub': string({ default: null, ...LOGINS }),
    'sasl.oauthbearer.assertion.file': string({ default: null, ...LOGINS }),
    'sasl.oauthbearer.assertion.private.key.file': string({ default: null, ...LOGINS }),
    'sasl.oauthbearer.assertion.private.key.passphrase': password({ default: null, ...LOGINS }),
    'sasl.oauthbearer.assertion.template.file': string({ default: null, ...LOGINS }),
    'sasl.oauthbearer.jwt.retriever.class': className({
      default: 'org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever',
      ...LOGINS,
    }),
    'sasl.oauthbearer.jwt.validator.class': className({
      default: 'org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator',
      ...RESTRICTS,
    }),
    'sasl.oauthbearer.scope.claim.name': string({ default: 'scope', ...LOGINS }),

    'group.share.assignor.offload.enable': boolean({
      default: true,
      update: 'cluster-wide',
      internal: true,
      ...THREADS,
    }),
    'group.share.dlq.manager.class.name': string({
      default: 'org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager',
      internal: true,
      ...PLUGINS,
    }),
    'share.coordinator.cached.buffer.max.bytes': int({
      default: 1048588,
      min: 524288,
      update: 'cluster-wide',
      ...OTHERS,
    }),
    'share.coordinator.cold.partition.snapshot.interval.ms': int({
      default: 300000,
      min: 1,
      internal: true,
      ...OTHERS,
    }),
    'share.coordinator.load.buffer.size': int({ default: 5242880, min: 1, ...OTHERS }),
    'share.coordinator.threads': int({ default: 1, min: 1, ...THREADS }),
    'share.fetch.purgatory.purge.interval.requests': int({ default: 1000, ...OTHERS }),

    'group.consumer.assignor.offload.enable': boolean({
      default: true,
      update: 'cluster-wide',
      internal: true,
      ...ASSIGNORS,
    }),
    'group.streams.assignor.offload.enable': boolean({
      default: true,
      update: 'cluster-wide',
      internal: true,
      ...ASSIGNORS,
    }),
    'group.streams.assignors': list({ default: ['sticky'], ...PLUGINS }),
    'group.streams.max.warmup.replicas': int({ default: 20, min: 0, internal: true, ...WARM_UPS }),
    'group.streams.num.warmup.replicas': int({ default: 2, min: 0, internal: true, ...WARM_UPS }),
    'group.streams.topology.description.plugin.class': className({ default: null, ...PLUGINS }),

    'remote.log.index.file.cache.total.size.bytes': long({
      default: 1073741824,
      min: 1,
      update: 'cluster-wide',
      ...REMOTE_STORAGE,
    }),
    'remote.log.index.file.cache.ttl.ms': long({ default: 900000, min: -1, internal: true, ...REMOTE_STORAGE }),
    'remote.log.manager.copier.thread.pool.size': int({
      default: 10,
      min: 1,
      update: 'cluster-wide',
      ...REMOTE_STORAGE,
    }),
    'remote.log.manager.copy.quota.window.num': int({ default: 11, min: 1, ...REMOTE_STORAGE }),
    'remote.log.manager.copy.quota.window.size.seconds': int({ default: 1, min: 1, ...REMOTE_STORAGE }),
    'remote.log.manager.expiration.thread.pool.size': int({
      default: 10,
      min: 1,
      update: 'cluster-wide',
      ...REMOTE_STORAGE,
    }),
    'remote.log.manager.fetch.quota.window.num': int({ default: 11, min: 1, ...REMOTE_STORAGE }),
    'remote.log.manager.fetch.quota.window.size.seconds': int({ default: 1, min: 1, ...REMOTE_STORAGE }),
    'remote.log.manager.follower.thread.pool.size': int({
      default: 2,
      min: 1,
      update: 'cluster-wide',
      ...REMOTE_STORAGE,
    }),
    'remote.log.manager.task.retry.backoff.max.ms': long({ default: 30000, min: 1, internal: true, ...REMOTE_STORAGE }),
    'remote.log.manager.task.retry.backoff.ms': long({ default: 500, min: 1, internal: true, ...REMOTE_STORAGE }),
    'remote.log.manager.task.retry.jitter': double({
      default: 0.2,
      min: 0,
      max: 0.5,
      internal: true,
      ...REMOTE_STORAGE,
    }),
    'remote.log.manager.thread.pool.size': int({ default: 2, min: 1, ...REMOTE_STORAGE }),
    'remote.log.metadata.custom.metadata.max.bytes': int({ default: 128, min: 0, ...REMOTE_STORAGE }),
    'remote.log.metadata.manager.class.name': string({
      default: 'org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager',
      notEmpty: true,
      ...REMOTE_STORAGE,
    }),
    'remote.log.metadata.manager.class.path': string({ default: null, ...REMOTE_STORAGE }),
    'remote.log.metadata.manager.listener.name': string({ default: null, notEmpty: true, ...REMOTE_STORAGE }),
    'remote.log.reader.max.pending.tasks': int({ default: 100, min: 1, ...REMOTE_STORAGE }),
    'remote.log.reader.threads': int({ default: 10, min: 1, update: 'cluster-wide', ...REMOTE_STORAGE }),
    'remote.log.storage.manager.class.path': string({ default: null, ...REMOTE_STORAGE }),

    'client.quota.callback.class': className({ default: null, ...PLUGINS }),

    'kafka.metrics.polling.interval.secs': int({ default: 10, min: 1, ...METRICS }),
    'kafka.metrics.reporters': list({ default: [], ...METRICS }),
    'metric.reporters': list({
      default: ['org.apache.kafka.common.metrics.JmxReporter'],
      update: 'cluster-wide',
      ...METRICS,
    }),
    'metrics.num.samples': int({ default: 2, min: 1, ...METRICS }),
    'metrics.recording.level': string({ default: 'INFO', ...METRICS }),
    'metrics.sample.window.ms': long({ default: 30000, min: 1, ...METRICS }),

    'alter.config.policy.class.name': className({ default: null, ...RESTRICTS }),
    'create.topic.policy.class.name': className({ default: null, ...RESTRICTS }),
    'security.providers': string({ default: null, ...PLUGINS }),

    'broker.id': int({ default: -1, doc: 'Former name of node.id, whose value it has.' }),
    'controlled.shutdown.enable': boolean({ default: true, ...OTHERS }),
    'controller.performance.always.log.threshold.ms': long({ default: 2000, min: 0, internal: true, ...OTHERS }),
    'controller.performance.sample.period.ms': long({ default: 60000, min: 100, internal: true, ...OTHERS }),
    'controller.quorum.append.linger.ms': int({ default: 25, min: 0, ...OTHERS }),
    'controller.socket.timeout.ms': int({ default: 30000, ...OTHERS }),
    'early.start.listeners': list({ default: null, ...OTHERS }),
    'internal.metadata.delete.delay.millis': long({ default: 60000, internal: true, ...OTHERS }),
    'internal.metadata.log.segment.bytes': int({ default: null, internal: true, ...OTHERS }),
    'internal.metadata.max.batch.size.in.bytes': int({ default: 8388608, internal: true, ...OTHERS }),
    'request.timeout.ms': int({ default: 30000, ...OTHERS }),
    'server.max.startup.time.ms': long({ default: LONG_MAX, min: 0, internal: true, ...OTHERS }),
    'socket.connection.setup.timeout.max.ms': long({ default: 30000, ...OTHERS }),
    'socket.connection.setup.timeout.ms': long({ default: 10000, ...OTHERS }),
    'unstable.api.versions.enable': boolean({ default: false, internal: true, ...OTHERS }),
    'unstable.feature.versions.enable': boolean({ default: false, internal: true, ...OTHERS }),
  })
  return table
}

/** Keys that Apache Kafka 4 has removed. */
const REMOVED = new Set([
  'auto.include.jmx.reporter',
  'broker.id.generation.enable',
  'control.plane.listener.name',
  'controlled.shutdown.max.retries',
  'controlled.shutdown.retry.backoff.ms',
  'delegation.token.master.key',
  'eligible.leader.replicas.enable',
  'inter.broker.protocol.version',
  'leader.imbalance.per.broker.percentage',
  'log.message.downconversion.enable',
  'log.message.format.version',
  'log.message.timestamp.difference.max.ms',
  'reserved.broker.max.id',
])
const REMOVED_PREFIXES = ['password.encoder.', 'zookeeper.']

export const isRemovedKey = (name: string): boolean =>
  REMOVED.has(name) || REMOVED_PREFIXES.some((prefix) => name.startsWith(prefix))
