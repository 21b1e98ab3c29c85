// This file turns brokers that shared a ZooKeeper into one KRaft cluster.
import { randomBytes } from 'node:crypto'
import { factorsFor } from '../../../node/config/internal-replicas.ts'
import {
  addListener,
  CONTROLLER,
  freePort,
  hasAuthorizer,
  hasSecurity,
  listenerNames,
  needsAclToReplicate,
} from './listeners.ts'
import { namesOf, type Report } from './report.ts'
import type { Service } from './service.ts'
import { awaitOnlyStart, runsWhenever, startedBefore } from './start-order.ts'

const FIRST_CONTROLLER_PORT = 9093
const NODE_USER = 'odradek-node'
const PLAIN_LOGIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'

/** `all` has every service of the file. */
export function formQuorum(brokers: readonly Service[], all: readonly Service[], report: Report): void {
  const voters = chooseVoters(brokers, all, report)
  const ids = nodeIds(brokers)
  const ports = new Map<Service, string>()
  for (const voter of voters)
    ports.set(voter, freePort(FIRST_CONTROLLER_PORT, brokers, voter.isOnHost ? [...ports.values()] : []))
  const quorum = voters.map((voter) => `${ids[brokers.indexOf(voter)]}@${voter.address}:${ports.get(voter)}`).join()
  // With ZooKeeper, a listener named CONTROLLER may be the one of control.plane.listener.name.
  const listener = brokers.flatMap(listenerNames).includes(CONTROLLER) ? 'KRAFT' : CONTROLLER
  const needsLogin = brokers.some((broker) => hasSecurity(broker) || broker.hasUnreadSettings)
  for (const [index, broker] of brokers.entries()) {
    if (broker.setting('broker.id') !== ids[index]) broker.unset((key) => key === 'broker.id')
    broker.set('node.id', ids[index]!)
    broker.set('process.roles', ports.has(broker) ? 'broker,controller' : 'broker')
    broker.set('controller.quorum.voters', quorum)
    broker.set('controller.listener.names', listener)
    addListener(broker, listener, needsLogin ? 'SASL_PLAINTEXT' : 'PLAINTEXT', ports.get(broker))
    const apart = voters.filter((voter) => voter !== broker && !broker.reaches(voter))
    if (apart.length > 0)
      report.add('blocked', broker, `it cannot reach ${namesOf(apart)} by name; give the brokers a common network`)
  }
  const needed = voters.length === 1 ? namesOf(voters) : `${Math.floor(voters.length / 2) + 1} of ${namesOf(voters)}`
  report.add('changed', brokers, `they form one KRaft cluster without ZooKeeper, for which ${needed} must run`)
  if (needsLogin) addLogin(brokers, listener, report)
  for (const service of new Set([...voters, ...startedBefore(voters, all)]))
    awaitOnlyStart(service, brokers, 'no broker is healthy before a majority of the controllers runs', report)
}

/**
 * Some images default to one replica for internal topics. Here they would wait for three brokers, which a smaller cluster
 * never has. Brokers that run only with a profile do not count.
 */
export function stateFactors(brokers: readonly Service[], report: Report): void {
  const steady = brokers.filter((broker) => brokers.every((other) => runsWhenever(broker, other)))
  const count = Math.max(1, steady.length)
  if (count >= 3) return
  const completed = new Set<Service>()
  for (const [key, factor] of Object.entries(factorsFor(count)))
    for (const broker of brokers.filter((one) => one.setting(key) === undefined && !one.hasUnreadSettings)) {
      broker.set(key, factor)
      completed.add(broker)
    }
  if (completed.size > 0)
    report.add('changed', [...completed], `internal topics without a replication factor get ${count} instead of 3`)
}

/** With ZooKeeper a broker serves alone, so a broker that may start late or never must not be needed for a majority. */
function chooseVoters(brokers: readonly Service[], all: readonly Service[], report: Report): readonly Service[] {
  const reasons = new Map<Service, string>()
  for (const broker of brokers) {
    const awaited = startedBefore([broker], all).filter((service) => !brokers.includes(service))
    if (!brokers.every((other) => runsWhenever(broker, other)))
      reasons.set(broker, broker.replicas === 0 ? 'it has no replicas' : 'it runs only with a profile')
    else if (startedBefore(awaited, all).some((service) => brokers.includes(service)))
      reasons.set(broker, 'it waits for a service that needs another broker')
  }
  if (reasons.size === brokers.length) {
    report.add('blocked', brokers, 'a controller must run whenever a broker runs; give one broker all their profiles')
    return brokers
  }
  for (const [broker, reason] of reasons) report.add('changed', broker, `it is no controller, since ${reason}`)
  return brokers.filter((broker) => !reasons.has(broker))
}

/**
 * An open controller listener would bypass the logins of the other listeners. And a controller with an authorizer admits
 * only super users until it has loaded the ACLs, but User:ANONYMOUS as a super user would exempt clients from all ACLs.
 */
function addLogin(brokers: readonly Service[], listener: string, report: Report): void {
  const password = `"\${ODRADEK_CONTROLLER_PASSWORD:-${randomBytes(16).toString('hex')}}"`
  const login = `${PLAIN_LOGIN} username="${NODE_USER}" password=${password} user_${NODE_USER}=${password};`
  const prefix = `listener.name.${listener.toLowerCase()}`
  for (const broker of brokers) {
    broker.set('sasl.mechanism.controller.protocol', 'PLAIN')
    broker.set(`${prefix}.sasl.enabled.mechanisms`, 'PLAIN')
    broker.set(`${prefix}.plain.sasl.jaas.config`, login)
    if (hasAuthorizer(broker))
      broker.set('super.users', [broker.setting('super.users'), `User:${NODE_USER}`].filter(Boolean).join(';'))
    else if (broker.hasUnreadSettings)
      report.add('left', broker, `if another file gives it an authorizer, add User:${NODE_USER} to KAFKA_SUPER_USERS`)
  }
  const user = brokers.some(hasAuthorizer) ? `the new super user ${NODE_USER}` : NODE_USER
  const where = 'The file has a random password, which ODRADEK_CONTROLLER_PASSWORD overrides'
  report.add('changed', brokers, `they log in to the listener ${listener} as ${user}. ${where}`)
  report.add('left', brokers, `the new listener ${listener} has no TLS, so keep its port private`)
  if (brokers.some(needsAclToReplicate))
    report.add('left', brokers, 'they replicate as User:ANONYMOUS, which fails until an ACL allows it ClusterAction')
}

/**
 * Returns the node ids for the brokers. Their broker.id settings are kept if all are distinct numbers. Otherwise the
 * brokers are numbered from 1.
 */
function nodeIds(brokers: readonly Service[]): string[] {
  const ids = brokers.map((broker) => broker.setting('broker.id') ?? '')
  const areUsable = ids.every((id) => /^\d+$/.test(id)) && new Set(ids).size === ids.length
  return areUsable ? ids : ids.map((_, index) => String(index + 1))
}
