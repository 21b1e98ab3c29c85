import { type ApiKey, type ApiOf, apiByKey } from '../../protocol/api/index.ts'
import { errorName } from '../../protocol/errors.ts'
import { decodeResponse, encodeRequest } from '../../protocol/frame.ts'
import type { StartedBroker } from '../child.ts'
import { Connection } from '../connection.ts'

/** Sends an input that is expensive for the broker, and returns a short summary of the broker's responses. */
export type Load = (broker: StartedBroker) => Promise<string>

/** An input that is expensive for a broker. Each case gets a broker of its own. */
export interface CostCase {
  /**
   * Flags for `odradek start`. If a flag starts an HTTP server, the case's `load` function must parse the server's
   * address from `broker.output`.
   */
  readonly flags?: readonly string[]
  /** Sets up the broker before the expensive input is sent. Stalls of the broker during this step are not measured. */
  prepare?(broker: StartedBroker): Promise<unknown>
  readonly load: Load
  /**
   * If true, the benchmark restarts the broker after `load` has finished, and also measures the broker's slowest
   * response in the first two seconds after the restart.
   */
  readonly restarts?: boolean
  /** If set, the benchmark kills the broker after `load`, starts it again, and measures this load too. */
  readonly afterCrash?: Load
}

/** Sends one request on a new connection, and returns the name of the error that `errorOf` finds in the response. */
export async function errorOfRequest<Key extends ApiKey>(
  address: string,
  key: Key,
  version: number,
  body: ApiOf<Key>['request']['Input'],
  errorOf: (response: ApiOf<Key>['response']['T']) => number,
): Promise<string> {
  const api = apiByKey(key)
  const connection = await Connection.open(address)
  const frame = await new Promise<Buffer | undefined>((resolve) => {
    connection.listen(resolve, () => resolve(undefined))
    connection.write(encodeRequest(api, version, 1, 'bench', body))
  })
  connection.close()
  return frame ? errorName(errorOf(decodeResponse(api, version, frame).body as never)) : 'connection closed'
}

/** Returns a text that says how often each outcome occurred, such as "1990 NONE, 10 SHARE_SESSION_LIMIT_REACHED". */
export function tally(outcomes: readonly (string | number)[]): string {
  const counts = new Map<string | number, number>()
  for (const outcome of outcomes) counts.set(outcome, (counts.get(outcome) ?? 0) + 1)
  return [...counts].map(([outcome, count]) => `${count} ${outcome}`).join(', ')
}
