/** Invalid SASL configuration. The message is a sentence for the user. */
export class SaslConfigError extends Error {
  override name = 'SaslConfigError'
}
