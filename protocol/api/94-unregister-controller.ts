import { message } from '../schema/message.ts'
import { int16, int32, string } from '../schema/types.ts'

/** UnregisterController removes the registration of a controller that was taken out of service (KIP-1312). */

export const UnregisterControllerRequest = message(
  'UnregisterControllerRequest',
  { key: 94, versions: [0, 0], flexible: 0 },
  {
    controllerId: int32,
  },
)
export type UnregisterControllerRequest = typeof UnregisterControllerRequest.T

export const UnregisterControllerResponse = message(
  'UnregisterControllerResponse',
  { key: 94, versions: [0, 0], flexible: 0 },
  {
    throttleTimeMs: int32,
    errorCode: int16,
    errorMessage: string.nullable(),
  },
)
export type UnregisterControllerResponse = typeof UnregisterControllerResponse.T
