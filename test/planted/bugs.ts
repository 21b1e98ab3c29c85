import { MISSING_NOTICES } from './fetch-notices.ts'
import { UNDONE_FIXES } from './undone-fixes.ts'
import { DROPPED_REASONS } from './verdicts.ts'

/** A bug that is inserted on purpose, to check that a test or the simulator fails. */
export interface KnownBug {
  readonly name: string
  /** The rule that the bug breaks. */
  readonly breaks?: string
  /** The test files and folders that must catch the bug. If there are none, the simulator must. */
  readonly tests?: readonly string[]
  /** The flags with which `npm run sim` finds the bug. */
  readonly simulatorFlags?: readonly string[]
  /** For a rare case: seeds that have found it, or whose traits favour it. They run before the others. */
  readonly likelySeeds?: readonly number[]
  /** For a bug that measures the simulator: the tests that must catch it if 50 seeds do not. */
  readonly ownTests?: readonly string[]
  /** The text replacements that insert the bug. Each `find` must occur exactly once in its file. */
  readonly patches: readonly { readonly file: string; readonly find: string; readonly replace: string }[]
}

export const KNOWN_BUGS: readonly KnownBug[] = [
  ...MISSING_NOTICES,
  ...UNDONE_FIXES,
  ...DROPPED_REASONS,
  {
    name: 'snapshot-keeps-one-batch',
    breaks: "a leader recognizes the retry of each of a producer's last five batches",
    simulatorFlags: ['--minutes', '0.3'],
    likelySeeds: [46],
    patches: [
      {
        file: 'src/log/state/producers/producer-state.ts',
        find: 'earlier?.get(row.producerId)?.concat(last) ?? [last]',
        replace: '[last]',
      },
    ],
  },
  {
    name: 'out-of-order-behind-a-refusal',
    breaks: 'a batch that was in flight behind a refused one gets the same error',
    ownTests: ['test/replica/serve/recent-refusals.test.ts'],
    simulatorFlags: ['--minutes', '0.3'],
    patches: [{ file: 'src/replica/serve/recent-refusals.ts', find: 'refusal && batch &&', replace: 'false &&' }],
  },
  {
    name: 'throttle-keeps-follower-out',
    breaks: 'no throttle keeps a follower that has all committed records out of the ISR',
    ownTests: ['test/replica/replication-quota.long.test.ts'],
    simulatorFlags: ['--minutes', '0.3'],
    patches: [{ file: 'src/replica/replication-quota.ts', find: 'remote === undefined ||', replace: 'true ||' }],
  },
  {
    name: 'part-of-a-request-releases-its-buffer',
    breaks: "a request's buffer stays valid until all its parts have been handled",
    tests: ['test/api/produce-holds.long.test.ts'],
    patches: [
      { file: 'src/api/faults/with-faults.ts', find: 'isPart && handler.reusesRequestBuffer', replace: 'false' },
    ],
  },
  {
    name: 'outdated-epochs-outvote-last-batch',
    breaks: 'an outdated side file calls no record damaged',
    tests: ['test/log/dirs/damaged-checkpoints.test.ts'],
    patches: [{ file: 'src/log/state/load/epoch-recovery.ts', find: ' && !isOutvoted(parts, facts)', replace: '' }],
  },
  {
    name: 'shortcuts-for-all-clients',
    breaks: 'a shortcut of development is granted to a client library',
    tests: ['test/clients/shortcuts.test.ts'],
    patches: [{ file: 'src/clients/shortcuts.ts', find: 'given.has(key) ||', replace: 'true ||' }],
  },
  {
    name: 'closed-connection-passes-for-death',
    breaks: 'a living client that closes a connection stays in its group',
    tests: ['test/clients/closings.test.ts'],
    patches: [{ file: 'src/clients/closings.ts', find: "library === 'kafkajs'", replace: 'true' }],
  },
  {
    name: 'created-topic-is-always-answered',
    breaks: "a key gives Apache Kafka's answer to the request that creates a topic",
    tests: ['test/api/auto-create-warning.test.ts'],
    patches: [{ file: 'src/api/03-metadata.ts', find: 'withheld?.has(name)', replace: 'false' }],
  },
  {
    name: 'correlation-id-overflows',
    breaks: 'a counter on the wire wraps',
    tests: ['test/net/peer.test.ts'],
    patches: [{ file: 'src/net/peer.ts', find: 'nextInt32(correlationId)', replace: 'correlationId + 1' }],
  },
  {
    name: 'encode-error-means-old-peer',
    breaks: 'an error of the encoder is no sign of an old peer',
    tests: ['test/node/broker/transaction-coordinators.test.ts'],
    patches: [
      { file: 'src/net/peer-pool.ts', find: 'if (isTooOld(', replace: 'if (error instanceof EncodeError || isTooOld(' },
    ],
  },
  {
    name: 'failed-add-passes',
    breaks: 'a write needs its partition added to the transaction',
    tests: ['test/node/broker/transaction-coordinators.test.ts'],
    patches: [{ file: 'src/node/broker/transaction-coordinators.ts', find: 'isOld && verifyOnly', replace: 'isOld' }],
  },
  {
    name: 'fixed-election-timeout',
    breaks: 'slow voters still elect a leader',
    tests: ['test/raft/election-backoff.test.ts'],
    patches: [{ file: 'src/raft/quorum-state.ts', find: 'this.backoff.factor', replace: '1' }],
  },
  {
    name: 'start-reads-covered-metadata',
    breaks: 'a start does not read what a snapshot covers',
    tests: ['test/quorum/damage/covered-segments.long.test.ts'],
    patches: [{ file: 'src/quorum/damage/survey.ts', find: 'skipsCovered &&', replace: 'false &&' }],
  },
  {
    name: 'aborts-stay-in-memory',
    breaks: 'the transaction indexes of closed segments have a memory limit',
    tests: ['test/log/segment/indexes/txn-index.test.ts'],
    patches: [
      {
        file: 'src/log/segment/indexes/txn-index-block.ts',
        find: 'this.#memory.add(this, bytes.buffer.byteLength)',
        replace: '',
      },
    ],
  },
  {
    name: 'local-call-without-defaults',
    breaks: "the first change of the ISR ends RECOVERING, also if the leader is on the active controller's node",
    patches: [
      {
        file: 'src/api/dispatch/dispatcher.ts',
        find: 'withDefaults(handler.request, apiVersion, request)',
        replace: 'request',
      },
    ],
  },
  {
    name: 'lock-ignores-other-hosts',
    breaks: 'a log directory is used by only one process, even if another one has a different host name',
    patches: [
      { file: 'src/testing/memory-disk.ts', find: 'if (holder !== undefined) {', replace: 'if (holder === host) {' },
    ],
  },
  {
    name: 'truncated-batches-return',
    breaks: 'batches that are back from before a truncation count as damage',
    simulatorFlags: ['--disk-damage'],
    likelySeeds: [434],
    patches: [
      {
        file: 'src/log/segment/truncated-batches.ts',
        find: 'if (added.length === 0) return',
        replace: 'if (added.length >= 0) return',
      },
    ],
  },
  {
    name: 'lost-start-passes-for-retention',
    breaks: 'oldest segments that are gone after a crash are a hole',
    simulatorFlags: ['--disk-damage'],
    likelySeeds: [110],
    patches: [
      {
        file: 'src/log/state/load/log-start.ts',
        find: 'if (isMarked && noted === NONE)',
        replace: 'if (isMarked && !isMarked)',
      },
    ],
  },
  {
    name: 'equal-epochs-pass-for-equal-records',
    breaks: 'a replica with other records in the same leader epoch sets them aside before it joins the ISR',
    tests: ['test/scenarios/restored-quorum.long.test.ts'],
    patches: [
      {
        file: 'src/replica/follow/history-check.ts',
        find: "if (own.sum === theirs.sum) return 'same'",
        replace: "if (own.epoch === theirs.epoch) return 'same'",
      },
    ],
  },
  {
    name: 'filler-passes-for-records',
    breaks: 'a replica that returns with records gives them back to those that have accepted their loss',
    tests: ['test/scenarios/equal-replicas.long.test.ts'],
    patches: [{ file: 'src/replica/repair/compare.ts', find: 'votes.length > 0', replace: 'votes.length < 0' }],
  },
  {
    name: 'compacted-logs-are-mixed',
    breaks: 'a repair brings no deleted key back',
    tests: ['test/replica/repair/compacted-repairs.test.ts'],
    patches: [
      {
        file: 'src/replica/repair/peer-copies.ts',
        find: 'if (this.#takesGaps)',
        replace: 'if (this.#partition.log.mayHaveGaps)',
      },
    ],
  },
  {
    name: 'tombstones-expire-alone',
    breaks: 'a tombstone outlasts the last copy of its value',
    tests: ['test/replica/compacted-elsewhere.test.ts'],
    patches: [
      { file: 'src/log/operations/compact/batch-filter.ts', find: ' && options.mayExpire(batch)', replace: '' },
    ],
  },
  {
    name: 'reference-is-not-confirmed',
    breaks: 'a repair that outlasts a tombstone brings no deleted key back',
    tests: ['test/replica/repair/compacted-repairs.test.ts'],
    patches: [{ file: 'src/log/operations/repair/repair.ts', find: '.run(confirm,', replace: '.run(undefined,' }],
  },
  {
    name: 'half-copied-log-is-served',
    breaks: 'a copy that is given up halfway brings no deleted key back',
    tests: ['test/replica/repair/compacted-repairs.test.ts'],
    patches: [
      {
        file: 'src/log/state/damage/log-damage.ts',
        find: '[...this.#ranges, HALF_COPIED_ENTRY]',
        replace: 'this.#ranges',
      },
    ],
  },
  {
    name: 'lost-segment-passes-for-compaction',
    breaks: 'a gap between segments that the list of gaps lacks is damage',
    tests: ['test/log/state/load/holes.long.test.ts'],
    patches: [
      {
        file: 'src/log/state/side-files/segment-gaps.ts',
        find: 'gap.end > this.trustedTo',
        replace: '!this.wasCompacted',
      },
    ],
  },
  {
    name: 'damage-read-as-segment-end',
    breaks: 'a reader gets an error at damage, and is not led on to the next segment',
    simulatorFlags: ['--disk-damage'],
    patches: [
      {
        file: 'src/log/operations/read/log-reader.ts',
        find: 'this.#ensureIntact(options.offset, Math.max(options.offset, segment.baseOffset) + 1)',
        replace: 'if (log.damage.at(Math.max(options.offset, segment.baseOffset))) return undefined',
      },
      {
        file: 'src/log/operations/read/log-reader.ts',
        find: 'this.#ensureIntact(options.offset, segments.next(segment)?.baseOffset ?? options.upTo)',
        replace: '',
      },
    ],
  },
  {
    name: 'offload-before-upload',
    breaks: 'a segment leaves the disk only when its upload is complete',
    simulatorFlags: ['--tiered'],
    patches: [
      {
        file: 'src/tiered/offload.ts',
        find: 'offloadBelow(Math.min(end, wantedEnd))',
        replace: 'offloadBelow(log.tiering.planOffload(SEGMENTS_AT_A_TIME))',
      },
    ],
  },
  {
    name: 'restart-forgets-remote-start',
    breaks: 'a tiered log keeps its start offset through a restart',
    simulatorFlags: ['--tiered'],
    patches: [
      {
        file: 'src/log/state/load/survey.ts',
        find: 'this.remoteRange ? 0 : firstBase',
        replace: 'firstBase',
      },
    ],
  },
  {
    name: 'upload-without-checksums',
    breaks: 'damage on the leader does not reach the store',
    simulatorFlags: ['--tiered'],
    patches: [{ file: 'src/tiered/verified-batches.ts', find: 'checks.content(batch, at)', replace: '' }],
  },
  {
    name: 'remote-aborts-of-one-segment',
    breaks: 'a read from the store reports transactions that a later segment aborts',
    simulatorFlags: ['--tiered'],
    patches: [
      {
        file: 'src/tiered/read/aborted.ts',
        find: 'offset = end\n',
        replace: 'offset = end\nif (end >= to) return found\n',
      },
    ],
  },
  {
    name: 'follower-without-stored-producers',
    breaks: 'a follower that starts from the store takes the producer state there',
    tests: ['test/tiered/replicas.long.test.ts'],
    patches: [
      {
        file: 'src/log/operations/remote/remote-part.ts',
        find: 'if (producerSnapshot !== undefined)',
        replace: 'if (false)',
      },
    ],
  },
  {
    name: 'partly-deleted-segment-removed',
    breaks: 'a segment stays in the store until all its records are below the log start',
    simulatorFlags: ['--tiered'],
    patches: [
      {
        file: 'src/tiered/lead/expiry.ts',
        find: 'if (segment.endOffset < start)',
        replace: 'if (segment.startOffset < start)',
      },
    ],
  },
  {
    name: 'unlisted-objects-removed',
    breaks: 'only objects that this cluster has listed are deleted',
    simulatorFlags: ['--tiered'],
    patches: [{ file: 'src/tiered/lead/deletion.ts', find: 'discarded.has(segment.segmentId) && ', replace: '' }],
  },
  {
    name: 'empty-voters-found-a-cluster',
    breaks: 'voters on empty disks elect no leader while a peer has a log',
    simulatorFlags: ['--disk-damage'],
    patches: [{ file: 'src/raft/standing.ts', find: "quorum.setStanding({ kind: 'forgetful' })", replace: 'void 0' }],
  },
  {
    name: 'damaged-voter-votes',
    breaks: 'a voter that has lost synced records does not vote until it has copied them again',
    simulatorFlags: ['--disk-damage'],
    patches: [
      {
        file: 'src/quorum/damage/start-repair.ts',
        find: 'if (loss && isController) {',
        replace: 'if (loss && !loss) {',
      },
    ],
  },
  {
    name: 'less-complete-replica-leads',
    breaks: 'the most complete replica leads if none is known to be clean',
    simulatorFlags: ['--disk-damage'],
    patches: [{ file: 'src/controller/most-complete.ts', find: 'return byLog || ', replace: 'return 0 * byLog || ' }],
  },
  {
    name: 'unopened-directory-forgotten',
    breaks:
      'replicas in a log directory that cannot be opened stay offline, and are not created anew in another directory',
    patches: [
      {
        file: 'src/log/dirs/log-dirs.ts',
        find: 'this.#dirs.push({ path: dirPath, isOnline: false, failure: this.#failure })',
        replace: '',
      },
    ],
  },
  {
    name: 'empty-replica-leads',
    breaks: 'a replica whose log directory is missing does not become leader with an empty log',
    likelySeeds: [967, 95, 986],
    patches: [
      {
        file: 'src/replica/replica-directory.ts',
        find: "return isNamed && !hasSource && !config['odradek.auto.recover.enable'] ? ABSENT.LOST : undefined",
        replace: 'return isNamed && hasSource ? undefined : undefined',
      },
      // This second patch disables the controller's own check for lost log directories. That check would hide the bug
      // that the first patch inserts.
      {
        file: 'src/controller/assign-replicas.ts',
        find: 'return isOldLog(partition, broker, directory) ?',
        replace: 'return isOldLog(partition, broker, directory) && false ?',
      },
    ],
  },
  {
    name: 'renamed-before-synced',
    breaks: 'leader-epoch-checkpoint is synced before it replaces the old file, and recovery restores missing epochs',
    patches: [
      {
        file: 'src/log/files/side-file.ts',
        find: 'await replaceFileAsync(this.#home.disk, () => this.path, text, replaces)',
        replace: 'if (replaces()) this.#home.disk.replaceFile(this.path, text)',
      },
      {
        file: 'src/log/state/load/epoch-recovery.ts',
        find: 'if (!lacksOldest && !lacksLatestEpochs(parts, unread) && !isOutvoted(parts, facts)) return',
        replace: 'if (epochsProblem === undefined) return',
      },
    ],
  },
  {
    name: 'topic-id-not-synced',
    breaks: 'a log still has its topic id after a power loss',
    simulatorFlags: ['--disk-crashes'],
    patches: [
      {
        file: 'src/log/state/side-files/topic-id-file.ts',
        find: 'this.#unsynced = true',
        replace: 'this.#unsynced = false',
      },
      // A start restores the id from its other copies, which would hide the bug.
      { file: 'src/log/dirs/topic-ids.ts', find: '    log.writeTopicId(topicId)', replace: '' },
    ],
  },
  {
    name: 'acks-all-at-append',
    breaks: 'acks=all is acknowledged only when the high watermark has reached the end of the appended records',
    patches: [
      {
        file: 'src/replica/leader-state.ts',
        find: 'if (this.#remotes.size > 0) end = this.#replicatedEnd(end)',
        replace: '',
      },
    ],
  },
  {
    name: 'truncate-to-high-watermark',
    breaks: 'a follower truncates by leader epoch, not to its high watermark (KIP-101)',
    patches: [
      {
        file: 'src/replica/follow/follower.ts',
        find: 'if (log.latestEpoch >= 0 || log.highWatermark >= log.logEndOffset) return NONE',
        replace: 'if (log.highWatermark >= log.logEndOffset) return NONE',
      },
    ],
  },
  {
    name: 'no-truncation-by-epoch',
    breaks: 'a follower removes the records of an epoch that are beyond the end of this epoch on its leader (KIP-101)',
    patches: [
      {
        file: 'src/replica/follow/follower.ts',
        find: "return { kind: 'cut', to: Math.min(leader.endOffset, own.endOffset, log.logEndOffset) }",
        replace: "return { kind: 'cut', to: Math.min(own.endOffset, log.logEndOffset) }",
      },
    ],
  },
  {
    name: 'expand-without-epoch-start',
    breaks: 'a replica that joins the ISR has all records committed by earlier leaders',
    patches: [
      {
        file: 'src/replica/isr/isr.ts',
        find: 'remote.logEndOffset >= highWatermark && remote.logEndOffset >= epochStartOffset',
        replace: 'remote.logEndOffset >= 0',
      },
      // Few followers that lack committed records have caught up a moment ago, so this check would hide the bug.
      {
        file: 'src/replica/leader-state.ts',
        find: '!remote.isCaughtUp(log.logEndOffset, this.#context.monotonicMs(), this.#context.maxLagMs)',
        replace: 'false',
      },
    ],
  },
  {
    name: 'move-waits-for-dead-replica',
    breaks: 'a reassignment does not wait for a replica that it does not touch',
    simulatorFlags: ['--minutes', '0.3'],
    likelySeeds: [8, 20, 22],
    patches: [
      {
        file: 'src/controller/partition-change.ts',
        find: 'return staying.filter((id) => this.adding.includes(id))',
        replace: 'return staying',
      },
    ],
  },
  {
    name: 'unclean-election-by-the-file',
    breaks: 'a dynamic unclean.leader.election.enable=false overrules the file',
    simulatorFlags: ['--minutes', '0.3'],
    likelySeeds: [88, 14, 21, 28],
    patches: [
      {
        file: 'src/controller/topic-configs.ts',
        find: 'config.topicValue(image, topic, UNCLEAN_ELECTION)',
        replace: 'Reflect.get(config, UNCLEAN_ELECTION)',
      },
    ],
  },
  {
    name: 'upgrade-keeps-unfinished-assignment',
    breaks: 'each partition of a stable group has an owner, also after a change of its protocol',
    tests: ['test/coordinator/group/migration.test.ts'],
    patches: [
      {
        file: 'src/coordinator/group/consumer/upgrade.ts',
        find: "  change.rebalance('the assignment of the classic group was not final')",
        replace: '',
      },
    ],
  },
  {
    name: 'leaving-member-causes-no-rebalance',
    breaks: 'each partition of a stable group has an owner',
    simulatorFlags: ['--groups', '--minutes', '0.3'],
    patches: [{ file: 'src/coordinator/group/consumer/sessions.ts', find: 'change.rebalance(reason)', replace: '' }],
  },
  {
    name: 'high-watermark-of-the-old-isr',
    breaks: 'the high watermark waits for replicas that the controller may have added to the ISR (KIP-497)',
    likelySeeds: [992, 332, 519],
    patches: [
      {
        file: 'src/replica/leader-state.ts',
        find: "return this.#proposal?.kind === 'expand' ? this.#proposal.isr : this.#partition.isr",
        replace: 'return this.#partition.isr',
      },
      {
        file: 'src/replica/leader-state.ts',
        find: '(remote.isCaughtUp(leaderEnd, nowMs, maxLagMs) && this.#isEligible(remote))',
        replace: 'false',
      },
    ],
  },
  {
    name: 'shrunk-isr-counts-at-once',
    breaks:
      'the high watermark waits for a replica that should leave the ISR until the controller has confirmed it (KIP-497)',
    patches: [
      {
        file: 'src/replica/leader-state.ts',
        find: "return this.#proposal?.kind === 'expand' ? this.#proposal.isr : this.#partition.isr",
        replace: 'return this.#proposal?.isr ?? this.#partition.isr',
      },
    ],
  },
  {
    name: 'elects-outside-the-isr',
    breaks: 'a leader is elected from the ISR, or from the eligible leader replicas (KIP-966)',
    patches: [
      {
        file: 'src/controller/partition-change.ts',
        find: 'return this.isr.includes(id) || (this.#request.elrEnabled && this.isr.length === 0 && this.elr.includes(id))',
        replace: 'return true',
      },
    ],
  },
  {
    name: 'expand-without-broker-epoch',
    breaks: 'a fetch with an old broker epoch does not bring a restarted broker into the ISR (KIP-903)',
    likelySeeds: [275, 797, 538],
    patches: [
      {
        file: 'src/replica/leader-state.ts',
        find: 'return isActive(brokerId) && (brokerEpoch === -1 || brokerEpoch === brokerEpochOf(brokerId))',
        replace: 'void brokerEpoch, brokerEpochOf\n    return isActive(brokerId)',
      },
      {
        file: 'src/controller/alter-partition.ts',
        find: '(brokerEpoch === -1n || BigInt(image.cluster.brokers.get(brokerId)!.epoch) === brokerEpoch)',
        replace: 'brokerEpoch >= -1n',
      },
      {
        file: 'src/replica/serve/fetch-read.ts',
        find: 'return replicaEpoch >= 0 && broker !== undefined && !broker.fenced && replicaEpoch < broker.epoch',
        replace: 'return broker !== undefined && replicaEpoch > Number.MAX_SAFE_INTEGER',
      },
    ],
  },
  {
    name: 'lost-data-counts',
    breaks: 'after an unclean shutdown a broker is not an eligible leader replica (KIP-966)',
    likelySeeds: [671, 716, 635],
    patches: [
      {
        file: 'src/controller/broker-registration.ts',
        find: "clean ? 'LEAVES' : 'LOST_DATA'",
        replace: "clean ? 'LEAVES' : 'LEAVES'",
      },
    ],
  },
  {
    name: 'consumers-see-everything',
    breaks: 'consumers read only up to the high watermark',
    patches: [
      {
        file: 'src/replica/serve/fetch-read.ts',
        find: 'request.isolationLevel === READ_COMMITTED ? partition.lastStableOffset : partition.highWatermark',
        replace: 'request.isolationLevel === READ_COMMITTED ? partition.lastStableOffset : partition.ackableEnd',
      },
    ],
  },
  {
    name: 'any-leader-epoch',
    breaks: 'a request with another leader epoch is rejected (KIP-320)',
    likelySeeds: [154, 308, 634],
    patches: [
      {
        file: 'src/replica/partition.ts',
        find: 'if (currentLeaderEpoch < 0 || currentLeaderEpoch === this.#leaderEpoch) return ErrorCode.NONE',
        replace: 'if (currentLeaderEpoch < 2 ** 31) return ErrorCode.NONE',
      },
    ],
  },
  {
    name: 'no-duplicates-known',
    breaks: 'a batch that an idempotent producer sends again is not appended twice (KIP-98)',
    patches: [
      {
        file: 'src/log/state/producers/producer-state.ts',
        find: '?.findDuplicate(batch.producerEpoch, batch.baseSequence, batch.lastSequence)',
        replace: '?.findDuplicate(-7, batch.baseSequence, batch.lastSequence)',
      },
      {
        file: 'src/log/state/producers/producer-state.ts',
        find: "if (origin === 'client') checkSequence(entry, batch)",
        replace: '',
      },
    ],
  },
  {
    name: 'latest-before-it-is-known',
    breaks: 'a new leader returns no latest offset before it has committed a record of its epoch (KIP-207)',
    likelySeeds: [154, 37, 973],
    patches: [
      {
        file: 'src/replica/partition.ts',
        find: 'return this.#epochStartOffset <= this.highWatermark',
        replace: 'return this.#epochStartOffset >= 0',
      },
    ],
  },
  {
    name: 'two-votes-an-epoch',
    breaks: 'a voter grants one vote per epoch',
    likelySeeds: [14, 77, 206],
    patches: [
      {
        file: 'src/raft/unattached.ts',
        find: 'if (this.votedKey !== undefined) return matchesKey(this.votedKey, candidate)',
        replace: 'void matchesKey, candidate',
      },
      {
        file: 'src/raft/prospective.ts',
        find: 'if (this.votedKey !== undefined) return matchesKey(this.votedKey, candidate)',
        replace: 'void matchesKey, candidate',
      },
    ],
  },
  {
    name: 'vote-forgotten-at-restart',
    breaks: 'a voter remembers its vote after a restart (scenario F14)',
    likelySeeds: [14, 77, 206],
    patches: [
      {
        file: 'src/quorum/quorum-state-store.ts',
        find: 'votedId === NO_NODE ? undefined : { id: votedId, directoryId: votedDirectoryId }',
        replace:
          'votedId === NO_NODE || votedDirectoryId.length > 0 ? undefined : { id: votedId, directoryId: votedDirectoryId }',
      },
      {
        file: 'src/quorum/damage/restore-election.ts',
        find: ' && one.votedKey?.id === other.votedKey?.id',
        replace: '',
      },
    ],
  },
  {
    name: 'votes-for-shorter-logs',
    breaks: 'a voter votes only for a candidate whose log is at least as complete as its own (scenario F15)',
    patches: [
      {
        file: 'src/raft/log-match.ts',
        find: 'return epoch > log.lastEpoch || (epoch === log.lastEpoch && endOffset >= log.endOffset)',
        replace: 'return epoch + endOffset + log.endOffset >= 0',
      },
      // The candidate's own check would hide the bug.
      {
        file: 'src/raft/history-check.ts',
        find: 'if (!this.#quorum.log.lacks?.(committed))',
        replace: 'if (committed)',
      },
    ],
  },
  {
    name: 'quorum-commits-alone',
    breaks: 'a record of the metadata log is committed only when a majority of the voters has it',
    patches: [
      {
        file: 'src/raft/leader.ts',
        find: 'const highWatermark = majorityOffset(endOffsets)',
        replace: 'void majorityOffset\n    const highWatermark = Math.max(...endOffsets)',
      },
    ],
  },
  {
    name: 'quorum-commits-former-epochs',
    breaks: 'a leader of the quorum commits records of earlier epochs only together with one of its own epoch',
    likelySeeds: [85, 274, 254],
    patches: [
      {
        file: 'src/raft/leader.ts',
        find: 'highWatermark <= this.highWatermark || highWatermark <= this.epochStartOffset',
        replace: 'highWatermark <= this.highWatermark || highWatermark <= 0',
      },
    ],
  },
  {
    name: 'quorum-does-not-truncate',
    breaks: 'a follower of the quorum truncates records that its leader does not have',
    patches: [
      {
        file: 'src/raft/log-match.ts',
        find: 'return own.epoch === epoch ? Math.min(own.endOffset, endOffset) : own.endOffset',
        replace: 'return own.epoch === epoch ? own.endOffset : log.endOffset',
      },
    ],
  },
  {
    name: 'quorum-lost-disk-votes',
    breaks: 'a voter that lost its disk has no vote until it is added again (KIP-853)',
    likelySeeds: [557, 818, 691],
    patches: [
      {
        file: 'src/raft/voters.ts',
        find: 'known.id === key.id && (known.directoryId === ZERO_UUID || known.directoryId === key.directoryId)',
        replace: 'known.id === key.id && known.directoryId !== undefined',
      },
      {
        file: 'src/raft/quorum-state.ts',
        find: 'this.#standing = options.standing',
        replace: 'this.#standing = WHOLE',
      },
    ],
  },
  {
    name: 'quorum-removed-leader-counts',
    breaks: 'a leader that is removing itself from the voters does not count for the majority (KIP-853)',
    likelySeeds: [382, 686, 889],
    patches: [
      {
        file: 'src/raft/leader.ts',
        find: 'if (isVoter(this.#voters, quorum.local)) endOffsets.push(quorum.log.syncedOffset)',
        replace: 'endOffsets.push(quorum.log.syncedOffset)',
      },
    ],
  },
  {
    name: 'follower-serves-uncommitted',
    breaks: 'a consumer reads only committed records from a follower, too (KIP-392)',
    patches: [
      {
        file: 'src/replica/serve/fetch-read.ts',
        find: '? partition.lastStableOffset : partition.highWatermark',
        replace:
          '? partition.lastStableOffset : partition.isLeader ? partition.highWatermark : partition.log.logEndOffset',
      },
    ],
  },
  {
    name: 'open-transactions-are-read',
    breaks: 'read_committed consumers get no records above the last stable offset',
    simulatorFlags: ['--transactions'],
    patches: [
      {
        file: 'src/log/state/log-state.ts',
        find: 'if (unstable === undefined || unstable >= highWatermark) return highWatermark',
        replace: 'if (unstable !== Number.NaN) return highWatermark',
      },
    ],
  },
  {
    name: 'long-aborted-transactions-forgotten',
    breaks: 'the response lists aborted transactions that began before the fetch offset, too',
    simulatorFlags: ['--disk-crashes'],
    likelySeeds: [8],
    patches: [
      {
        file: 'src/log/operations/read/log-read.ts',
        find: 'if (firstOffset < upperBound)',
        replace: 'if (firstOffset >= fetchOffset && firstOffset < upperBound)',
      },
    ],
  },
  {
    name: 'offsets-of-aborted-transactions',
    breaks: 'offsets that a group commits in a transaction are dropped if it is aborted',
    simulatorFlags: ['--transactions'],
    patches: [
      {
        file: 'src/coordinator/group/offsets/offset-store.ts',
        find: 'if (committed && (',
        replace: 'if ((committed || true) && (',
      },
    ],
  },
  {
    name: 'revoking-partition-free',
    breaks: 'a member owns a partition until it confirms that it has given it up',
    simulatorFlags: ['--groups'],
    patches: [
      {
        file: 'src/coordinator/group/consumer/member-index.ts',
        find: 'this.#owned.count(revoking, change)',
        replace: 'void revoking',
      },
    ],
  },
  {
    name: 'loaded-members-never-expire',
    breaks: 'a new coordinator starts the sessions of the members that it has loaded',
    simulatorFlags: ['--groups'],
    patches: [
      {
        file: 'src/coordinator/group/consumer/consumer-group.ts',
        find: 'renewSession(shard, this.groupId, member)',
        replace: 'void member',
      },
    ],
  },
  {
    name: 'share-snapshot-drops-states',
    breaks: 'a snapshot of a share partition has the states of all earlier updates',
    simulatorFlags: ['--groups'],
    likelySeeds: [4],
    patches: [
      {
        file: 'src/coordinator/share/operations.ts',
        find: 'stateBatches: applyBatches(value.stateBatches,',
        replace: 'stateBatches: applyBatches([],',
      },
    ],
  },
  {
    name: 'share-leader-ignores-states',
    breaks: 'the next leader of a share partition does not deliver the records that were accepted',
    simulatorFlags: ['--groups'],
    patches: [
      {
        file: 'src/replica/share/share-partition.ts',
        find: '(startOffset, stored.stateBatches)',
        replace: '(startOffset, [])',
      },
    ],
  },
  {
    name: 'share-start-passes-locks',
    breaks: 'the start offset of a share partition passes only records that are finished',
    simulatorFlags: ['--groups'],
    patches: [
      {
        file: 'src/replica/share/in-flight.ts',
        find: '=> !isDone(deliveryState))',
        replace: '=> deliveryState === AVAILABLE)',
      },
    ],
  },
  {
    name: 'active-task-assigned',
    breaks: 'a member gets an active task only when no other member has it',
    simulatorFlags: ['--groups'],
    patches: [
      {
        file: 'src/coordinator/group/streams/reconcile.ts',
        find: 'index.isActive(id, partition)) return false',
        replace: 'index.isActive(id, partition)) return true',
      },
    ],
  },
  {
    name: 'transactions-never-time-out',
    breaks: 'the coordinator aborts transactions that are open for longer than their timeout',
    simulatorFlags: ['--transactions', '--minutes', '0.3'],
    likelySeeds: [521],
    patches: [
      {
        file: 'src/coordinator/transaction/transaction-shard.ts',
        find: 'if (isTimedOut(transaction, nowMs)) this.#env.overdue(transaction)',
        replace: '{}',
      },
    ],
  },
  {
    name: 'fenced-producers-end-transactions',
    breaks: 'a producer whose transactional id another one has got cannot end the transaction of that one',
    simulatorFlags: ['--transactions'],
    patches: [
      {
        file: 'src/coordinator/transaction/end-transaction.ts',
        find: 'if (transaction.producerEpoch !== request.producerEpoch) return refused(ErrorCode.PRODUCER_FENCED)\n  if (isChanging)',
        replace: 'if (isChanging)',
      },
      {
        file: 'src/coordinator/transaction/end-transaction.ts',
        find: 'if (transaction.producerEpoch !== request.producerEpoch) return refused(ErrorCode.PRODUCER_FENCED)\n  // ',
        replace: '// ',
      },
    ],
  },
  {
    name: 'markers-end-with-their-coordinator',
    breaks: 'a new coordinator writes the markers that the former one has left out',
    simulatorFlags: ['--transactions'],
    patches: [
      {
        file: 'src/coordinator/transaction/transaction-shard.ts',
        find: 'budget.loaded()\n    this.#confirm()',
        replace: 'budget.loaded()\n    this.#prepared.clear()\n    this.#confirm()',
      },
    ],
  },
  {
    name: 'expired-too-early',
    breaks: 'retention keeps a record for retention.ms',
    simulatorFlags: ['--cleanup'],
    patches: [
      {
        file: 'src/log/operations/truncate/retention.ts',
        find: 'timestampMs) > limit',
        replace: 'timestampMs) > 5000',
      },
    ],
  },
  {
    name: 'missed-deletions-ignored',
    breaks: 'a follower that missed tombstones or markers copies the log anew',
    simulatorFlags: ['--cleanup'],
    patches: [
      { file: 'src/replica/serve/missed-deletions.ts', find: 'return hasGaps(', replace: 'return false && hasGaps(' },
    ],
  },
  {
    name: 'roll-not-marked',
    breaks: 'a power failure just after a roll does not look like damage',
    simulatorFlags: ['--crash-points'],
    patches: [{ file: 'src/log/state/roll.ts', find: 'this.#log.unsyncedMarks?.add(active)', replace: '' }],
  },
  {
    name: 'truncation-leaves-hole',
    breaks: 'a follower that crashes while it empties its log leaves no hole in it',
    simulatorFlags: ['--disk-crashes'],
    likelySeeds: [35],
    patches: [
      {
        file: 'src/log/operations/truncate/log-truncator.ts',
        find: 'const newestFirst = segments.toReversed()',
        replace: 'const newestFirst = [...segments]',
      },
      {
        file: 'src/log/operations/truncate/log-truncator.ts',
        find: 'filled.toReversed().map(',
        replace: 'filled.map(',
      },
    ],
  },
  {
    name: 'truncation-in-one-turn',
    breaks: 'a truncation holds up only its own partition',
    tests: ['test/log/turns.long.test.ts'],
    patches: [
      {
        file: 'src/log/operations/truncate/truncation.ts',
        find: 'await log.inSlices(this.#run(target), ALL_CHANGES, isWanted)',
        replace: 'runAtOnce(this.#run(target))',
      },
    ],
  },
  {
    name: 'truncation-always-replays',
    breaks: 'the usual cost of a truncation follows what is cut',
    tests: ['test/log/turns.long.test.ts'],
    patches: [
      {
        file: 'src/log/operations/append/appender.ts',
        find: 'producers.append(batch)',
        replace: 'producers.update(batch)',
      },
    ],
  },
  {
    name: 'folder-removed-in-one-turn',
    breaks: 'the files of a deleted log go in slices',
    tests: ['test/log/turns.long.test.ts'],
    patches: [
      { file: 'src/log/files/disk-work.ts', find: 'removeTree(dir, FILES_PER_STEP)', replace: 'removeTree(dir)' },
    ],
  },
  {
    name: 'compaction-checkpoint-before-names',
    breaks: 'the names of compacted segments are synced before a checkpoint calls them compacted',
    simulatorFlags: ['--cleanup'],
    patches: [
      {
        file: 'src/log/operations/compact/compaction.ts',
        find: 'await this.#parts.flusher.flushNames()\n    reader.ensureUnchanged()\n    this.#log.compactedTo',
        replace: 'reader.ensureUnchanged()\n    this.#log.compactedTo',
      },
    ],
  },
  {
    name: 'newest-record-removed',
    breaks: 'compaction keeps the newest record of each key',
    simulatorFlags: ['--cleanup'],
    patches: [
      {
        file: 'src/log/operations/compact/batch-filter.ts',
        find: 'keys.isNewest(offset, bytes, start, end)',
        replace: 'offset > keys.get(bytes, start, end)',
      },
    ],
  },
  {
    name: 'compacted-segment-not-synced',
    breaks: 'a compacted segment is synced before it replaces others',
    simulatorFlags: ['--crash-points'],
    patches: [{ file: 'src/log/operations/compact/compaction.ts', find: 'await target.flush(true)', replace: '' }],
  },
  {
    name: 'replaced-before-renamed',
    breaks: 'segments are removed only when the compacted one has its .swap name, with which a start completes it',
    simulatorFlags: ['--crash-points'],
    patches: [
      {
        file: 'src/log/operations/truncate/log-truncator.ts',
        find: 'compacted.renameTo(SWAP_SUFFIX)\n',
        replace: '\n',
      },
    ],
  },
  {
    name: 'records-not-synced',
    breaks: 'a flush syncs the records',
    simulatorFlags: ['--crash-points'],
    patches: [
      {
        file: 'src/log/segment/segment.ts',
        find: 'if (bytes > this.flushedBytes) files.push(',
        replace: 'if (bytes < this.flushedBytes) files.push(',
      },
    ],
  },
  {
    name: 'expired-token-accepted',
    tests: ['test/security/oauth.long.test.ts'],
    patches: [
      {
        file: 'src/security/oauth/signed.ts',
        find: 'clockTolerance: skewSeconds,',
        replace: 'clockTolerance: skewSeconds * 1000,',
      },
    ],
  },
  {
    name: 'advancing-group-called-stuck',
    tests: ['test/tools/findings'],
    patches: [
      { file: 'src/tools/findings/checks/stuck-groups.ts', find: '.filter(([key]) => current.has(key))', replace: '' },
    ],
  },
  {
    name: 'member-waits-for-own-partition',
    tests: ['test/api/68-consumer-group-heartbeat.long.test.ts', 'test/coordinator/group'],
    patches: [
      {
        file: 'src/coordinator/group/consumer/reconcile.ts',
        find: ' || owns(current.revoking, topicId, partition)',
        replace: '',
      },
    ],
  },
  {
    name: 'second-revocation-keeps-epoch',
    tests: ['test/api/88-streams-group-heartbeat.long.test.ts', 'test/coordinator/group'],
    patches: [
      {
        file: 'src/coordinator/group/streams/reconcile.ts',
        find: 'state === UNREVOKED ? previousEpoch + 1 : previousEpoch',
        replace: 'previousEpoch',
      },
    ],
  },
  {
    name: 'changed-topology-accepted',
    tests: ['test/api/88-streams-group-heartbeat.long.test.ts', 'test/coordinator/group'],
    patches: [
      {
        file: 'src/coordinator/group/streams/admission.ts',
        find: 'sent.epoch < stored.epoch ||',
        replace: 'sent.epoch <= stored.epoch ||',
      },
    ],
  },
  {
    name: 'non-member-commits-in-active-group',
    tests: ['test/api/68-consumer-group-heartbeat.long.test.ts', 'test/coordinator/group'],
    patches: [
      {
        file: 'src/coordinator/group/modern/offset-checks.ts',
        find: '(epoch < 0 && group.isUnused)',
        replace: 'epoch < 0',
      },
    ],
  },
  {
    name: 'last-in-flight-offset-missed',
    tests: ['test/replica/share'],
    patches: [
      {
        file: 'src/replica/share/in-flight.ts',
        find: 'this.#runs[end]!.firstOffset <= lastOffset',
        replace: 'this.#runs[end]!.firstOffset < lastOffset',
      },
    ],
  },
  {
    name: 'weak-certificates-enable-more-ciphers',
    tests: ['test/node/tls.test.ts', 'test/node/tls-certificates.long.test.ts'],
    patches: [
      {
        file: 'src/base/system/tls.ts',
        find: "ciphers.length > 0 && ciphers.every((name) => name.startsWith('TLS_'))",
        replace: 'ciphers.length > 0',
      },
    ],
  },
  {
    name: 'short-plural-is-no-typo',
    tests: ['test/tools/findings'],
    patches: [
      {
        file: 'src/tools/findings/similar-names.ts',
        find: 'other.length) >= 3 &&',
        replace: 'other.length) >= MIN_WORD_LENGTH &&',
      },
    ],
  },
  {
    name: 'two-partitions-are-never-hot',
    tests: ['test/tools/findings'],
    patches: [
      {
        file: 'src/tools/findings/checks/hot-partitions.ts',
        find: 'spans.length < 2 ||',
        replace: 'spans.length <= 2 ||',
      },
    ],
  },
  {
    name: 'one-broker-without-leader-is-lost-quorum',
    tests: ['test/tools/findings', 'test/tools/findings/mistakes-cluster.long.test.ts'],
    patches: [
      {
        file: 'src/tools/findings/checks/nodes.ts',
        find: 'views.every(({ leaderId })',
        replace: 'views.some(({ leaderId })',
      },
    ],
  },
  {
    name: 'verdict-lists-too-many-records',
    tests: ['test/tools/chaos'],
    patches: [
      {
        file: 'src/tools/chaos/verdicts/report.ts',
        find: 'entry.count > MAX_LISTED_RECORDS ||',
        replace: 'entry.count > MAX_LISTED_RECORDS &&',
      },
    ],
  },
  {
    name: 'order-compared-across-producers',
    tests: ['test/tools/chaos'],
    patches: [
      {
        file: 'src/tools/chaos/verdicts/reordered.ts',
        find: ' || otherSource.producerId !== source.producerId',
        replace: '',
      },
    ],
  },
  {
    name: 'text-anchor-matches-each-line',
    tests: ['test/base/patterns/java-pattern.test.ts'],
    patches: [
      {
        file: 'src/base/patterns/java-syntax.ts',
        find: "token.length > 1 || !this.#flags.includes('m')",
        replace: "!this.#flags.includes('m')",
      },
    ],
  },
  {
    name: 'empty-key-warned-as-missing',
    tests: ['test/entry/cli/produce/produce.long.test.ts'],
    patches: [
      {
        file: 'src/entry/cli/produce/produce-input.ts',
        find: 'at < 0 && this.#withoutKey++',
        replace: 'at <= 0 && this.#withoutKey++',
      },
    ],
  },
  {
    name: 'mixed-entity-options-accepted',
    tests: ['test/entry/cli/kafka-tools.test.ts'],
    patches: [
      {
        file: 'src/entry/cli/kafka-tools/configs.ts',
        find: 'short.length > 0 && line.given',
        replace: 'short.length > 1 && line.given',
      },
    ],
  },
]
