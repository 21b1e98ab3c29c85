interface UrlPost {
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

/**
 * Reads a small document from a file:, http: or https: URL, and gives up after a few seconds. If the read fails, the
 * error message is suitable for showing to users.
 */
export type ReadUrl = (url: URL, post?: UrlPost) => Promise<Buffer>

/** Returns a URL without its credentials and query, which may be secret. */
export const urlForLog = ({ protocol, host, pathname }: URL): string => `${protocol}//${host}${pathname}`
