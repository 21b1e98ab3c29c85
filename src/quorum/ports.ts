import type { Peer, SentApi } from '../raft/types.ts'

type RequestOf<Key extends SentApi['apiKey']> = Extract<SentApi, { readonly apiKey: Key }>['request']
type ResponseOf<Key extends SentApi['apiKey']> = Extract<SentApi, { readonly apiKey: Key }>['response']

/** Connections to the other nodes of the quorum. */
export interface QuorumPeers {
  /**
   * Sends a request in the highest version that both sides support, and resolves with the response. Rejects if the
   * connection fails or no response arrives within `timeoutMs`. A refused connection gives a NetworkError with
   * ECONNREFUSED. A request that no common version can express gives a ProtocolError with UNSUPPORTED_VERSION, and
   * silence on an open connection gives one with REQUEST_TIMED_OUT.
   */
  send<Key extends SentApi['apiKey']>(
    to: Peer,
    apiKey: Key,
    body: RequestOf<Key>,
    options: { readonly timeoutMs: number },
  ): Promise<ResponseOf<Key>>
  close(): void
}
