import type { CreateAclsRequest, CreateAclsResponse } from '../../protocol/api/30-create-acls.ts'
import type { DeleteAclsRequest, DeleteAclsResponse } from '../../protocol/api/31-delete-acls.ts'
import type { AlterClientQuotasRequest, AlterClientQuotasResponse } from '../../protocol/api/49-alter-client-quotas.ts'
import type {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../../protocol/api/51-alter-user-scram-credentials.ts'
import type { UpdateFeaturesRequest, UpdateFeaturesResponse } from '../../protocol/api/57-update-features.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { createAcls, deleteAcls } from './acls.ts'
import { alterClientQuotas } from './client-quotas.ts'
import {
  createToken,
  expireToken,
  type NewToken,
  removeExpiredTokens,
  renewToken,
  type TokenChange,
} from './delegation-tokens.ts'
import type { Decision, DecisionContext } from './ports.ts'
import { alterUserScramCredentials } from './scram-credentials.ts'
import { kraftVersionIn, refusedKRaftVersion, type UpdateFeaturesContext, updateFeatures } from './update-features.ts'

type Input<Response extends { Input: unknown }> = Response['Input']
type Run = <Response>(
  decide: (image: MetadataImage, context: DecisionContext) => Decision<Response>,
) => Promise<Response>

/**
 * Gives the controller access to the Raft quorum during UpdateFeatures. The access is needed because the quorum stores
 * kraft.version and the voter set.
 */
export interface QuorumFeatures
  extends Pick<UpdateFeaturesContext, 'nodeId' | 'voterIds' | 'kraftVersion' | 'asRelease'> {
  /**
   * Raises kraft.version by appending control records with the new level and the voter set. Resolves once the control
   * records are in the metadata log, so that they precede anything the caller appends next.
   */
  upgradeKRaftVersion(level: number, options: { validateOnly: boolean }): Promise<ErrorCode>
}

/** Changes features, quotas, SCRAM credentials, delegation tokens and ACLs on the active controller. */
export class ClusterSettings {
  readonly #run: Run
  readonly #quorum: () => QuorumFeatures

  /**
   * @param run executes a controller operation on the newest metadata image, and resolves when the resulting records
   *   are committed
   * @param quorum returns the Raft quorum
   */
  constructor(run: Run, quorum: () => QuorumFeatures) {
    this.#run = run
    this.#quorum = quorum
  }

  /**
   * Updates feature levels. An increase of kraft.version cannot be undone, so this method validates the other updates
   * in the request before it raises kraft.version.
   */
  async updateFeatures(request: UpdateFeaturesRequest, version: number): Promise<Input<typeof UpdateFeaturesResponse>> {
    const quorum = this.#quorum()
    const { validateOnly } = request
    const decide = (isCheck: boolean) =>
      this.#run((image, context) =>
        updateFeatures(image, { ...request, validateOnly: isCheck }, version, { ...context, ...quorum }),
      )
    const level = kraftVersionIn(request)
    if (level !== undefined && level > quorum.kraftVersion) {
      const checked = await decide(true)
      if (checked.errorCode !== ErrorCode.NONE) return checked
      const errorCode = await quorum.upgradeKRaftVersion(level, { validateOnly })
      if (errorCode !== ErrorCode.NONE) return refusedKRaftVersion(level, errorCode)
    }
    return decide(validateOnly)
  }

  alterClientQuotas(request: AlterClientQuotasRequest): Promise<Input<typeof AlterClientQuotasResponse>> {
    return this.#run((image) => alterClientQuotas(image, request))
  }

  alterUserScramCredentials(
    request: AlterUserScramCredentialsRequest,
  ): Promise<Input<typeof AlterUserScramCredentialsResponse>> {
    return this.#run((image) => alterUserScramCredentials(image, request))
  }

  /** Creates a delegation token. Like all token operations, it rejects with a ProtocolError if it fails. */
  createToken(wanted: NewToken, nowMs: number) {
    return this.#run((image, context) => createToken(image, wanted, { ...context, nowMs }))
  }

  renewToken(change: TokenChange, nowMs: number): Promise<number> {
    return this.#run((image, context) => renewToken(image, change, { ...context, nowMs }))
  }

  expireToken(change: TokenChange, nowMs: number): Promise<number> {
    return this.#run((image, context) => expireToken(image, change, { ...context, nowMs }))
  }

  /** Removes a batch of expired delegation tokens, and resolves to true if more remain. */
  removeExpiredTokens(nowMs: number): Promise<boolean> {
    return this.#run((image, context) => removeExpiredTokens(image, { ...context, nowMs }))
  }

  createAcls(request: CreateAclsRequest): Promise<Input<typeof CreateAclsResponse>> {
    return this.#run((image, context) => createAcls(image, request, context))
  }

  /**
   * Deletes the ACLs that match the request's filters. Rejects with INVALID_REQUEST if more ACLs match than one request
   * may delete.
   */
  deleteAcls(request: DeleteAclsRequest): Promise<Input<typeof DeleteAclsResponse>> {
    return this.#run((image) => deleteAcls(image, request))
  }
}
