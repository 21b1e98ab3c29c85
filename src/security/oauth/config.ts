import { boolean, configTable, int, list, long, password, string } from '../../base/config.ts'

/**
 * The configuration keys of OAUTHBEARER (KIP-768). Each key may be prefixed with `listener.name.<listener>.` or
 * `listener.name.<listener>.oauthbearer.`.
 */
export const oauthConfig = configTable({
  'sasl.oauthbearer.jwks.endpoint.url': string({
    default: null,
    doc: 'URL (https:, http: or file:) of the JSON Web Key Set whose keys sign the tokens of OAUTHBEARER.',
  }),
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': long({
    default: 3600000,
    doc: 'Milliseconds after which the next login reads the key set again. A file is read again after a second.',
  }),
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms': long({
    default: 100,
    doc: 'Milliseconds before the key set is read again after a failure. The time doubles with each failure.',
  }),
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms': long({
    default: 10000,
    doc: 'Longest time before the key set is read again after a failure.',
  }),
  'sasl.oauthbearer.expected.audience': list({ default: [], doc: 'A token must have one of these audiences (aud).' }),
  'sasl.oauthbearer.expected.issuer': string({ default: null, doc: 'A token must have this issuer (iss).' }),
  'sasl.oauthbearer.allow.unverified.audience': boolean({
    default: false,
    doc: 'Whether sasl.oauthbearer.expected.audience may be empty, so that tokens for any audience pass.',
  }),
  'sasl.oauthbearer.allow.unverified.issuer': boolean({
    default: false,
    doc: 'Whether sasl.oauthbearer.expected.issuer may be unset, so that tokens of any issuer pass.',
  }),
  'sasl.oauthbearer.clock.skew.seconds': int({
    default: 30,
    doc: 'Seconds by which the clock of the issuer may differ from that of this node.',
  }),
  'sasl.oauthbearer.sub.claim.name': string({ default: 'sub', doc: 'Claim of a token that names the user.' }),
  'sasl.oauthbearer.token.endpoint.url': string({
    default: null,
    doc: 'URL at which this node gets its own token for other nodes; a file: URL names a file with the token.',
  }),
  'sasl.oauthbearer.client.credentials.client.id': string({
    default: null,
    doc: 'Client id with which this node requests its token.',
  }),
  'sasl.oauthbearer.client.credentials.client.secret': password({
    default: null,
    doc: 'Client secret with which this node requests its token.',
  }),
  'sasl.oauthbearer.header.urlencode': boolean({
    default: false,
    unlisted: true,
    doc: 'Whether client id and secret are URL-encoded in the Authorization header of the request for a token.',
  }),
  'sasl.oauthbearer.scope': string({ default: null, doc: 'Scope that this node requests for its token.' }),
})
