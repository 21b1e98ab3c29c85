import type {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../../protocol/api/70-controller-registration.ts'
import type { UnregisterControllerResponse } from '../../protocol/api/94-unregister-controller.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { METADATA_VERSION } from '../metadata/features.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import type { Decision } from './ports.ts'

/** Stores the endpoints and supported features of a controller (KIP-919). */
export function registerController(
  image: MetadataImage,
  request: ControllerRegistrationRequest,
): Decision<typeof ControllerRegistrationResponse.Input> {
  if (image.features.metadataVersion < METADATA_VERSION.CONTROLLER_REGISTRATION) {
    const errorCode = ErrorCode.UNSUPPORTED_VERSION
    const errorMessage = `metadata.version ${image.features.metadataVersion} does not support registration of controllers`
    return { records: [], response: { throttleTimeMs: 0, errorCode, errorMessage } }
  }
  const { controllerId, incarnationId, zkMigrationReady, listeners, features } = request
  const value = { controllerId, incarnationId, zkMigrationReady, endPoints: listeners, features }
  return {
    records: [record('RegisterControllerRecord', 0, value)],
    response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null },
  }
}

/** Removes the registration of a controller, so that its supported features no longer limit upgrades (KIP-1312). */
export function unregisterController(
  { features, cluster }: MetadataImage,
  controllerId: number,
  voterIds: readonly number[],
): Decision<typeof UnregisterControllerResponse.Input> {
  const refused = (errorCode: ErrorCode, errorMessage: string) => ({
    records: [],
    response: { throttleTimeMs: 0, errorCode, errorMessage },
  })
  // An upgrade must not pass a voter that may return with an older release (KAFKA-20865).
  if (voterIds.includes(controllerId))
    return refused(ErrorCode.INVALID_REQUEST, `controller ${controllerId} is a voter: remove it from the quorum first`)
  const needed = METADATA_VERSION.CONTROLLER_UNREGISTRATION
  if (features.metadataVersion < needed)
    return refused(ErrorCode.UNSUPPORTED_VERSION, `unregistering a controller requires metadata.version ${needed}`)
  if (!cluster.controllers.has(controllerId))
    return refused(ErrorCode.CONTROLLER_ID_NOT_REGISTERED, `controller ${controllerId} is not registered`)
  return {
    records: [record('UnregisterControllerRecord', 0, { controllerId })],
    response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null },
  }
}
