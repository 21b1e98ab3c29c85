import type { StoreProblem } from '../../../protocol/store-observations.ts'
import { clusterCommands } from '../../base/advice.ts'
import { assert } from '../../base/assert.ts'
import { usableOf } from '../../base/config.ts'
import { ObjectStoreError } from '../../base/object-store.ts'
import { stopwatch } from '../../base/time.ts'
import { topicConfig } from '../../log/topic-config.ts'
import { type MetadataImage, RESOURCE } from '../../metadata/image.ts'
import { RECOVERED_NOTE, tieredTopics } from '../../metadata/tiered-topics.ts'
import { isFailure, unavailable, unlessLost } from '../failures.ts'
import type { MetadataTopic } from '../metadata/metadata-topic.ts'
import type { TieringPorts } from '../ports.ts'
import {
  type Claim,
  type ClaimContent,
  type ClaimedState,
  type ClaimedTopic,
  checksumOf,
  counterOf,
  deleteClaim,
  listClaims,
  MAX_GONE,
  nameAfter,
  type Owner,
  otherOwners,
  PATIENCE,
  readClaim,
  TAKE_OVER_LEAD,
  writeClaim,
  writeTopicList,
} from './claims.ts'
import { deleteLogStarts } from './log-starts.ts'
import { CLAIM_NOTE, clusterIdsOf, isRehearsal, notedClaims, notesIn, RESTORING_NOTE } from './notes.ts'

const MIN_RENEWAL_MS = 1000
/** A note stays without its claim if its broker dies between the two, or has used another store. */
const MAX_NOTES = 32
const REHEARSES = 'this cluster is a rehearsal, which never changes the store'
const TAKE_OVER = `if this cluster replaces that one, run "${clusterCommands().takeOverStore()}"`

/**
 * Tells a cluster from its copies (ADR 28). In each round one of its brokers notes a new claim in the metadata, and then
 * stores it. A cluster whose metadata lacks the newest claim is a copy, and must change nothing in the store.
 */
export class Ownership {
  problem: StoreProblem | undefined
  /** Grows whenever a check finds that another copy may have changed the store. */
  term = 0
  readonly #ports: TieringPorts
  readonly #metadata: MetadataTopic
  #checking: Promise<void> | undefined
  #checked: { readonly owner: string; ageMs(): number; readonly topicsCrc: number } | undefined
  #newest: { readonly name: string | undefined; ageMs(): number } | undefined
  /** The last claim of this process. Until there is one, a copy that starts at the same time could pass too. */
  #written: { readonly owner: string; readonly name: string; readonly content: ClaimContent } | undefined
  /** All attempts to store a claim use one name, so that an outage adds no notes. */
  #attempted: string | undefined
  /** The checksum of the last list of topics that this process has stored. */
  #listed: number | undefined
  #topics: { readonly image: MetadataImage; readonly all: ClaimedTopic[]; readonly crc: number } | undefined
  /** The checksums of other clusters' topics that have nothing in common with the topics of the checksum `crc`. */
  #unrelated: { readonly crc: number; readonly theirs: ReadonlySet<number> } | undefined

  constructor(ports: TieringPorts, metadata: MetadataTopic) {
    this.#ports = ports
    this.#metadata = metadata
  }

  get renewalMs(): number {
    return Math.max(MIN_RENEWAL_MS, this.#ports.config['remote.log.manager.task.interval.ms'])
  }

  /** Resolves if this cluster may change the store, and the store lists its present topics. */
  async ensure(): Promise<void> {
    if (isRehearsal(this.#ports.cluster.image())) throw unavailable(REHEARSES)
    if (!(await this.isOwner())) throw unavailable(this.problem?.reason ?? 'no topic is tiered')
  }

  /** Rejects if the store cannot tell. */
  async isOwner(): Promise<boolean> {
    const owner = this.#metadata.id
    if (owner === undefined || isRehearsal(this.#ports.cluster.image())) return false
    const waitedMs = stopwatch(this.#ports.clock)
    const { crc } = this.#currentTopics()
    const isKnown = () =>
      this.#checked?.owner === owner &&
      this.#checked.ageMs() - waitedMs() < this.renewalMs / 2 &&
      this.#checked.topicsCrc === crc
    // A check that is under way may have begun before the topics changed.
    if (this.#checking !== undefined && !isKnown()) await this.#checking
    if (!isKnown()) await (this.#checking ?? this.#alone(() => this.#check(owner)))
    return this.problem === undefined
  }

  /** Makes this cluster the owner, whatever the store says. A restore passes the content that it has found. */
  async takeOver(content?: ClaimedState): Promise<void> {
    const owner = this.#metadata.id
    if (owner === undefined) throw unavailable('this cluster has never tiered a topic')
    if (isRehearsal(this.#ports.cluster.image())) throw unavailable(REHEARSES)
    while (this.#checking !== undefined) await Promise.allSettled([this.#checking])
    await this.#alone(async () => {
      await this.#displaceSharers(owner)
      const claims = await listClaims(this.#ports.store.objects, owner)
      this.#attempted = this.#nextName(claims, TAKE_OVER_LEAD)
      await this.#renew(owner, claims, undefined, content)
      // A copy may have taken over at the same time. At least one of the two now sees the other's claim.
      await this.#displaceSharers(owner)
      this.#checked = undefined
    })
  }

  /** Tells a restore that it need not wait for the next claim. */
  async release(): Promise<void> {
    if (this.#written === undefined || this.problem !== undefined) return
    const { owner, name, content } = this.#written
    if (name === this.#newest?.name)
      await writeClaim(this.#ports.store.objects, owner, name, { ...content, renewalMs: 0 })
  }

  #alone(work: () => Promise<void>): Promise<void> {
    this.#checking = work().finally(() => {
      this.#checking = undefined
    })
    return this.#checking
  }

  async #check(owner: string): Promise<void> {
    const { clock, logger, store, environment } = this.#ports
    const checked = { owner, ageMs: stopwatch(clock), topicsCrc: this.#currentTopics().crc }
    const note = (kind: StoreProblem['kind'], reason: string, isRefused = false) => {
      const sinceMs = this.problem?.kind === kind ? this.problem.sinceMs : environment.clock.wallMs()
      if (kind !== 'unusable' && this.problem?.kind !== kind)
        logger.warn(`nothing is uploaded to tiered storage or deleted there: ${reason}`)
      this.problem = { kind, reason, sinceMs, isRefused }
    }
    try {
      const isRestoring = notesIn(this.#ports.cluster.image()).has(RESTORING_NOTE)
      const rival = isRestoring ? undefined : await this.#findRival(owner)
      if (isRestoring)
        note('restoring', `the restore from ${store.name} is not complete; if it has ended, start with --restore again`)
      else if (rival !== undefined) note('foreign', `${rival}; ${TAKE_OVER}`)
      else this.problem = undefined
      if (rival !== undefined) this.term++
      this.#checked = isRestoring ? undefined : checked
    } catch (error) {
      if (isFailure(error) && this.problem?.kind !== 'foreign')
        note('unusable', error.message, error instanceof ObjectStoreError && !error.isPassing)
      throw error
    }
  }

  /** Renews the claim if that is due. Returns why the store is not this cluster's. */
  async #findRival(owner: string): Promise<string | undefined> {
    const { store, brokerId, home } = this.#ports
    const rival = `${store.name} belongs to another copy of this cluster`
    const claims = (await this.#ownClaims(owner)) ?? (await this.#forgottenClaims(owner))
    if (claims === undefined) return rival
    const newest = claims.at(-1)
    // Each check looks, because a claim of this cluster may have outranked the one that was to bar it.
    const sharers = await this.#sharers(owner)
    if (sharers.length === 0 && !this.#isDue(owner, newest)) return undefined
    const before = newest && (await this.#contentOf(newest))
    const formerHome = before?.homes[brokerId]
    if (formerHome !== undefined && home.isCopyOf(formerHome)) return `${rival}, in ${formerHome}`
    if (!sharers.every(({ content }) => this.#isForgotten(content))) return rival
    if (sharers.length > 0) await this.#displaceSharers(owner)
    await this.#renew(owner, claims, before)
    const after = await this.#ownClaims(owner)
    if (after === undefined) return rival
    // Of two copies that claim a topic at the same time, at least one now sees the other.
    if (newest?.topicsCrc !== after.at(-1)?.topicsCrc && (await this.#sharers(owner)).length > 0) return rival
    await this.#tidy(after, before?.topics ?? [])
    return undefined
  }

  /**
   * Returns the other owners of this cluster's topics. A copy from before the first tiered topic has another owner's
   * name, but the same topic ids, and so the same folders in the store.
   */
  async #sharers(owner: string): Promise<Owner[]> {
    const { all, crc } = this.#currentTopics()
    if (all.length === 0) return []
    const known = this.#unrelated?.crc === crc ? this.#unrelated.theirs : undefined
    const theirs = new Set([checksumOf([])])
    const others = await otherOwners(this.#ports.store.objects, owner, ({ topicsCrc }) => {
      if (known?.has(topicsCrc)) theirs.add(topicsCrc)
      return !theirs.has(topicsCrc)
    })
    const ids = new Set(all.map(({ id }) => id))
    const sharers = others.filter(({ content }) => content.topics.some(({ id }) => ids.has(id)))
    for (const other of others) if (!sharers.includes(other)) theirs.add(other.claim.topicsCrc)
    this.#unrelated = { crc, theirs }
    return sharers
  }

  /** Bars the other owners of this cluster's topics, by a claim that they do not know and that lacks those topics. */
  async #displaceSharers(owner: string): Promise<void> {
    const { store, random } = this.#ports
    const ids = new Set(this.#currentTopics().all.map(({ id }) => id))
    for (const { claim, content } of await this.#sharers(owner)) {
      const topics = content.topics.filter(({ id }) => !ids.has(id))
      const name = nameAfter([claim.name], random, TAKE_OVER_LEAD)
      await writeClaim(store.objects, claim.owner, name, { ...content, topics })
    }
  }

  /** Returns undefined if the newest claim is not this cluster's. */
  async #ownClaims(owner: string): Promise<Claim[] | undefined> {
    const { store, cluster, clock } = this.#ports
    for (let unknown: string | undefined; ;) {
      const claims = await listClaims(store.objects, owner)
      const name = claims.at(-1)?.name
      // The store may have been taken over, and taken back through another broker, since the last check.
      if (this.#newest && counterOf(name) - counterOf(this.#newest.name) >= TAKE_OVER_LEAD) this.term++
      if (this.#newest === undefined || this.#newest.name !== name) this.#newest = { name, ageMs: stopwatch(clock) }
      if (name === undefined || notesIn(cluster.image()).has(CLAIM_NOTE + name)) return claims
      if (name === unknown) return undefined
      // This broker's image may lack the note yet, or a still newer claim may have replaced it.
      unknown = name
      await cluster.currentImage()
    }
  }

  async #forgottenClaims(owner: string): Promise<Claim[] | undefined> {
    const { store, cluster } = this.#ports
    if (!notesIn(cluster.image()).has(RECOVERED_NOTE)) return undefined
    const claims = await listClaims(store.objects, owner)
    const content = claims.length > 0 ? await this.#contentOf(claims.at(-1)!) : undefined
    return content && this.#isForgotten(content) ? claims : undefined
  }

  /**
   * Returns whether this directory has written a claim before its metadata was rebuilt. Throws until that claim has
   * lapsed, since a copy that still runs on another machine may have the same path.
   */
  #isForgotten({ homes, atMs, renewalMs }: ClaimContent): boolean {
    const { store, cluster, clock, brokerId, home } = this.#ports
    const recoveredMs = notesIn(cluster.image()).get(RECOVERED_NOTE)
    if (recoveredMs === undefined || homes[brokerId] !== home.dir || atMs > Number(recoveredMs)) return false
    if (clock.wallMs() < atMs + PATIENCE * renewalMs)
      throw unavailable(`the lease on ${store.name} from before the recovery has not lapsed yet; this ends by itself`)
    return true
  }

  /** The broker that has written the newest claim is the first to find it due, so the others rarely write. */
  #isDue(owner: string, newest: Claim | undefined): boolean {
    if (this.#written?.owner !== owner || newest?.topicsCrc !== this.#currentTopics().crc) return true
    const share = newest.name === this.#written.name ? 0.5 : 1.5
    return this.#newest!.ageMs() >= share * this.renewalMs
  }

  async #contentOf(claim: Claim): Promise<ClaimContent | undefined> {
    if (claim.name === this.#written?.name) return this.#written.content
    return unlessLost(readClaim(this.#ports.store.objects, claim))
  }

  #nextName(claims: readonly Claim[], lead?: number): string {
    const { cluster, random } = this.#ports
    return nameAfter([...claims.map(({ name }) => name), ...notedClaims(cluster.image())], random, lead)
  }

  async #renew(owner: string, claims: readonly Claim[], before: ClaimContent | undefined, found?: ClaimedState) {
    const { store, cluster, clock, brokerId, home } = this.#ports
    if (this.#attempted === undefined || this.#attempted <= (claims.at(-1)?.name ?? ''))
      this.#attempted = this.#nextName(claims)
    const name = this.#attempted
    assert(
      claims.every((earlier) => earlier.name < name),
      'a new claim is the newest',
    )
    assert(!isRehearsal(cluster.image()), 'a rehearsal claims nothing')
    await cluster.note({ [CLAIM_NOTE + name]: 'true' })
    const content = {
      ...(found ?? this.#contentNow(before)),
      homes: { ...before?.homes, [brokerId]: home.dir },
      atMs: Math.floor(clock.wallMs()),
      renewalMs: this.renewalMs,
    }
    const listed = listChecksumOf(content)
    if (listed !== this.#listed || before === undefined || listed !== listChecksumOf(before))
      await writeTopicList(store.objects, owner, content)
    this.#listed = listed
    await writeClaim(store.objects, owner, name, content)
    this.#written = { owner, name, content }
    this.#attempted = undefined
  }

  /** Removes the claims that a newer one has replaced, and the log starts of the topics that are gone. */
  async #tidy(claims: readonly Claim[], formerTopics: readonly ClaimedTopic[]): Promise<void> {
    const { store, cluster } = this.#ports
    const ids = new Set(this.#currentTopics().all.map(({ id }) => id))
    for (const { id } of formerTopics) if (!ids.has(id)) await deleteLogStarts(store.objects, id)
    const replaced = claims.filter(({ name }) => name !== claims.at(-1)!.name)
    for (const claim of replaced) await deleteClaim(store.objects, claim)
    const names = [...replaced.map(({ name }) => name), ...notedClaims(cluster.image()).slice(0, -MAX_NOTES)]
    const outdated = names.filter((name) => name !== claims.at(-1)?.name)
    if (outdated.length > 0) await cluster.note(Object.fromEntries(outdated.map((name) => [CLAIM_NOTE + name, null])))
  }

  #contentNow(before: ClaimContent | undefined): ClaimedState {
    const { cluster } = this.#ports
    let leaderEpoch = 0
    for (const { partitions } of tieredTopics(cluster.image()))
      for (const partition of partitions.values()) leaderEpoch = Math.max(leaderEpoch, partition.leaderEpoch)
    const topics = this.#currentTopics().all
    const retentionOf = ({ name }: ClaimedTopic) => {
      const config = cluster.topicConfig(cluster.image(), name)
      return [name, [config['retention.ms'], config['retention.bytes']].map(String)]
    }
    return {
      clusterIds: clusterIdsOf(cluster),
      topics,
      gone: goneSince(before, topics, cluster.image()),
      leaderEpoch,
      retention: Object.fromEntries(topics.map(retentionOf)),
    }
  }

  #currentTopics(): { readonly all: ClaimedTopic[]; readonly crc: number } {
    const image = this.#ports.cluster.image()
    if (this.#topics?.image.topics !== image.topics || this.#topics.image.configs !== image.configs) {
      const all = claimedTopics(image)
      this.#topics = { image, all, crc: checksumOf(all) }
    }
    return this.#topics
  }
}

const listChecksumOf = ({ clusterIds, topics, gone, retention, leaderEpoch }: ClaimContent): number =>
  checksumOf([clusterIds, topics, gone, retention, leaderEpoch])

function goneSince(before: ClaimContent | undefined, topics: readonly ClaimedTopic[], image: MetadataImage) {
  const claimed = new Set(topics.map(({ id }) => id))
  const former = [...Object.keys(before?.gone ?? {}), ...(before?.topics.map(({ id }) => id) ?? [])]
  const gone = former.filter((id) => !claimed.has(id)).slice(-MAX_GONE)
  return Object.fromEntries(gone.map((id) => [id, image.topics.byId.has(id) ? 'untiered' : 'deleted'] as const))
}

const byFirst = ([one]: readonly [string, unknown], [other]: readonly [string, unknown]) => (one < other ? -1 : 1)

const claimedTopics = (image: MetadataImage): ClaimedTopic[] =>
  tieredTopics(image)
    .sort((one, other) => (one.name < other.name ? -1 : 1))
    .map(({ name, id, partitions }) => {
      const { replicas, adding } = partitions.get(0)!
      // A restore could not create the topic with a config that only an older Apache Kafka accepts.
      const configs = Object.fromEntries(usableOf(topicConfig, image.configs.of(RESOURCE.TOPIC, name)).sort(byFirst))
      return { name, id, partitions: partitions.size, replicationFactor: replicas.length - adding.length, configs }
    })
