// Collects what a node knows to be amiss between its configuration and its cluster, for its log and for `doctor`.

import type { Mismatch, SetupEvidence } from '../../../protocol/observations.ts'
import { RESOURCE } from '../../metadata/image.ts'
import { securityProtocolOf, usesSasl } from '../../net/listener.ts'
import { isBroker, isController } from '../config/listeners.ts'
import { namesOtherBuilder, OTHER_BUILDER } from '../config/setting-warnings.ts'
import type { NodeResources } from '../node-resources.ts'
import { metadataDirOf } from '../storage/data-dirs.ts'
import { otherMetadataDir } from '../storage/other-metadata-dir.ts'
import { authorizerEvidence, IGNORED_ACLS } from './authorizer.ts'
import { MANUAL, mismatchText } from './mismatch.ts'
import { overruledByDynamic, overruledByTopics } from './stored-configs.ts'
import { replacedVoter, standbyControllers, votersMissing, votersOverruled } from './voters.ts'

export class Mismatches {
  readonly #resources: NodeResources
  readonly #ofStart: readonly Mismatch[]
  #logged: ReadonlySet<string> = new Set()
  #isCaughtUp = false

  /** Logs each mismatch when it begins. */
  constructor(resources: NodeResources) {
    this.#resources = resources
    this.#ofStart = unusedMetadataLog(resources)
    const { quorum, live } = resources
    this.#log()
    let seen: readonly unknown[] = []
    const onImage = () => {
      const { configs, cluster, security } = quorum.loader.image
      const dynamic = ['', String(live.values['node.id'])].map((name) => configs.of(RESOURCE.BROKER, name))
      const inputs = [...dynamic, cluster.brokers.size, quorum.voters.length, security.acls.size > 0]
      if (inputs.some((input, index) => input !== seen[index])) this.#log()
      seen = inputs
    }
    void quorum.caughtUp().then(() => {
      this.#isCaughtUp = true
      quorum.loader.subscribe(onImage)
      onImage()
    })
  }

  get evidence(): SetupEvidence {
    const { quorum, live, tls } = this.#resources
    const standby = this.#isCaughtUp ? standbyControllers(live.values, quorum) : []
    return {
      authorizer: authorizerEvidence(live.values, quorum.loader.image),
      isVoter: quorum.state !== 'observer',
      isStopping: this.#resources.isStopping(),
      autoJoins: live.values['controller.quorum.auto.join.enable'],
      staticVoters: quorum.kraftVersion === 0 ? quorum.voters.map(({ id }) => id) : [],
      mismatches: [...this.#find(), ...standby, ...ignoredBuilders(this.#resources), ...(tls?.mismatches ?? [])],
    }
  }

  #find(): Mismatch[] {
    const { quorum, live, setup } = this.#resources
    const { image } = quorum.loader
    const early = [...this.#ofStart, ...votersMissing(live.values, quorum), ...scramAmongVoters(this.#resources)]
    if (!this.#isCaughtUp) return early
    return [
      ...early,
      ...votersOverruled(live.values, quorum),
      ...replacedVoter(live.values, quorum),
      ...overruledByDynamic(setup.config, live, image),
      ...(isBroker(live.values) ? overruledByTopics(setup.config, image) : []),
    ]
  }

  #log(): void {
    const found = new Map(this.#find().map((one) => [mismatchText(one), one.isUnsafe]))
    const { isOn, hasAcls } = authorizerEvidence(this.#resources.live.values, this.#resources.quorum.loader.image)
    // It is no mismatch of the evidence, since only `doctor` sees whether the other nodes have an authorizer.
    if (this.#isCaughtUp && hasAcls && !isOn) found.set(IGNORED_ACLS, true)
    for (const [text, isUnsafe] of found)
      if (!this.#logged.has(text)) this.#resources.logger[isUnsafe ? 'warn' : 'info'](text)
    this.#logged = new Set(found.keys())
  }
}

function scramAmongVoters({ setup: { config }, listeners, quorum }: NodeResources): Mismatch[] {
  const { values, scramUsers } = config
  const mechanism = values['sasl.mechanism.controller.protocol']
  const hasSasl = usesSasl(securityProtocolOf(values['listener.security.protocol.map'], listeners.controller ?? ''))
  if (!isController(values) || quorum.voters.length < 2 || !hasSasl || !mechanism.startsWith('SCRAM') || scramUsers)
    return []
  return [
    {
      kind: 'controller-login',
      isUnsafe: true,
      summary: `The controllers log in to each other with ${mechanism}, so the cluster may not start again after a full stop.`,
      advice: `SCRAM users are in the metadata log, which needs an elected leader. Use PLAIN in sasl.mechanism.controller.protocol, or certificates. ${MANUAL}`,
    },
  ]
}

/** The start warns of these with the other settings. */
const ignoredBuilders = ({ setup }: NodeResources): Mismatch[] =>
  [...setup.config.ofListeners]
    .filter(([name, value]) => namesOtherBuilder(name, value))
    .map(([name]) => ({
      kind: 'setting-overruled',
      isUnsafe: false,
      summary: `${name} ${OTHER_BUILDER}.`,
      advice: 'Check the ACLs, and remove the key.',
    }))

function unusedMetadataLog({ system, setup, quorum }: NodeResources): Mismatch[] {
  const dir = metadataDirOf(setup)
  const other = otherMetadataDir(system.disk, setup.dataDirs, dir)
  if (other === undefined) return []
  const isSoleVoter = quorum.voters.length === 1 && isController(setup.config.values)
  return [
    {
      kind: 'setting-overruled',
      isUnsafe: false,
      summary: `The metadata log is in ${dir} now, and the one in ${other} is not used.`,
      advice: isSoleVoter
        ? `No other voter has a copy of it. If configs, users or ACLs are missing, stop the node, and set metadata.log.dir=${other}.`
        : `Set metadata.log.dir=${dir}, so that the order of log.dirs no longer decides. Once the node has caught up, delete __cluster_metadata-0 in ${other}, and restart it.`,
    },
  ]
}
