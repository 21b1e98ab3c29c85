import { message } from './schema/message.ts'
import { boolean, string } from './schema/types.ts'

/**
 * The client's principal in an Envelope request (KIP-590). The principal is serialized as an int16 version followed by
 * the fields below, as in Kafka's DefaultKafkaPrincipalBuilder.
 */

export const DefaultPrincipalData = message(
  'DefaultPrincipalData',
  { versions: [0, 0], flexible: 0 },
  {
    type: string,
    name: string,
    tokenAuthenticated: boolean,
  },
)
export type DefaultPrincipalData = typeof DefaultPrincipalData.T
