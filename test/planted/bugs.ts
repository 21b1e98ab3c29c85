/** A bug that is inserted on purpose, to check that a test fails. */
export interface PlantedBug {
  readonly name: string
  readonly file: string
  /** The text to replace. It must occur exactly once in the file. */
  readonly find: string
  readonly replace: string
  /** The test files and folders that are expected to catch the bug. */
  readonly tests: readonly string[]
}

export const PLANTED_BUGS: readonly PlantedBug[] = [
  {
    name: 'expired-token-accepted',
    file: 'src/security/oauth/signed.ts',
    find: 'clockTolerance: skewSeconds,',
    replace: 'clockTolerance: skewSeconds * 1000,',
    tests: ['test/security/oauth.test.ts'],
  },
  {
    name: 'advancing-group-called-stuck',
    file: 'src/tools/findings/checks/stuck-groups.ts',
    find: '.filter(([key]) => current.has(key))',
    replace: '',
    tests: ['test/tools/findings'],
  },
  {
    name: 'member-waits-for-own-partition',
    file: 'src/coordinator/group/consumer/reconcile.ts',
    find: ' || owns(current.revoking, topicId, partition)',
    replace: '',
    tests: ['test/api/68-consumer-group-heartbeat.test.ts', 'test/coordinator/group'],
  },
  {
    name: 'second-revocation-keeps-epoch',
    file: 'src/coordinator/group/streams/reconcile.ts',
    find: 'state === UNREVOKED ? previousEpoch + 1 : previousEpoch',
    replace: 'previousEpoch',
    tests: ['test/api/88-streams-group-heartbeat.test.ts', 'test/coordinator/group'],
  },
  {
    name: 'changed-topology-accepted',
    file: 'src/coordinator/group/streams/admission.ts',
    find: 'sent.epoch < stored.epoch ||',
    replace: 'sent.epoch <= stored.epoch ||',
    tests: ['test/api/88-streams-group-heartbeat.test.ts', 'test/coordinator/group'],
  },
  {
    name: 'non-member-commits-in-active-group',
    file: 'src/coordinator/group/modern/offset-checks.ts',
    find: '(epoch < 0 && group.isUnused)',
    replace: 'epoch < 0',
    tests: ['test/api/68-consumer-group-heartbeat.test.ts', 'test/coordinator/group'],
  },
  {
    name: 'last-in-flight-offset-missed',
    file: 'src/replica/share/in-flight.ts',
    find: 'this.#runs[end]!.firstOffset <= lastOffset',
    replace: 'this.#runs[end]!.firstOffset < lastOffset',
    tests: ['test/replica/share'],
  },
  {
    name: 'weak-certificates-enable-more-ciphers',
    file: 'src/base/system/tls.ts',
    find: "ciphers.length > 0 && ciphers.every((name) => name.startsWith('TLS_'))",
    replace: 'ciphers.length > 0',
    tests: ['test/node/tls.test.ts', 'test/node/tls-certificates.test.ts'],
  },
  {
    name: 'short-plural-is-no-typo',
    file: 'src/tools/findings/similar-names.ts',
    find: 'other.length) >= 3 &&',
    replace: 'other.length) >= MIN_WORD_LENGTH &&',
    tests: ['test/tools/findings'],
  },
  {
    name: 'two-partitions-are-never-hot',
    file: 'src/tools/findings/checks/hot-partitions.ts',
    find: 'spans.length < 2 ||',
    replace: 'spans.length <= 2 ||',
    tests: ['test/tools/findings'],
  },
  {
    name: 'one-broker-without-leader-is-lost-quorum',
    file: 'src/tools/findings/checks/nodes.ts',
    find: 'views.every(({ leaderId })',
    replace: 'views.some(({ leaderId })',
    tests: ['test/tools/findings'],
  },
  {
    name: 'verdict-lists-too-many-records',
    file: 'src/tools/chaos/verdicts/report.ts',
    find: 'entry.count > MAX_LISTED_RECORDS ||',
    replace: 'entry.count > MAX_LISTED_RECORDS &&',
    tests: ['test/tools/chaos'],
  },
  {
    name: 'order-compared-across-producers',
    file: 'src/tools/chaos/verdicts/reordered.ts',
    find: ' || otherSource.producerId !== source.producerId',
    replace: '',
    tests: ['test/tools/chaos'],
  },
  {
    name: 'text-anchor-matches-each-line',
    file: 'src/base/patterns/java-syntax.ts',
    find: "token.length > 1 || !this.#flags.includes('m')",
    replace: "!this.#flags.includes('m')",
    tests: ['test/base/patterns/java-pattern.test.ts'],
  },
  {
    name: 'empty-key-warned-as-missing',
    file: 'src/entry/cli/produce/produce-input.ts',
    find: 'at < 0 && this.#withoutKey++',
    replace: 'at <= 0 && this.#withoutKey++',
    tests: ['test/entry/cli/produce/produce.test.ts'],
  },
  {
    name: 'mixed-entity-options-accepted',
    file: 'src/entry/cli/kafka-tools/configs.ts',
    find: 'short.length > 0 && line.given',
    replace: 'short.length > 1 && line.given',
    tests: ['test/entry/cli/kafka-tools.test.ts'],
  },
]
