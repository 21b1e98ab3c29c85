import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { BrokerImage } from '../../metadata/image.ts'
import { formatHostPort } from '../../net/listener.ts'

/** Ends a broker whose id the controller has given to another process. */
export class BrokerReplacedError extends ExpectedError {
  override name = 'BrokerReplacedError'

  constructor({ id, endpoints }: BrokerImage) {
    const addresses = endpoints.map(formatHostPort).join(', ')
    super(
      `another process, at ${addresses}, has registered as broker ${id}; give each node its own node.id and log directories`,
    )
  }
}
