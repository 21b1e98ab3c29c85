import { ExpectedError } from '../../../protocol/expected-error.ts'

/** Invalid TLS settings or stores. The message is a sentence without its full stop, and contains no secret. */
export class TlsConfigError extends ExpectedError {
  override name = 'TlsConfigError'
}
