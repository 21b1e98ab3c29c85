/** The key may have line breaks, or their escapes. The match ends before a quote, so a line of JSON stays valid. */
const PRIVATE_KEY = /(-----BEGIN [A-Z ]*PRIVATE KEY-----)(?:[A-Za-z0-9+/= ]|\\+[nrx]|[\r\n](?!$))+/g

/** Hides a key that was pasted where a path or a name belongs, and that a message would repeat. */
export const withoutPrivateKeys = (text: string): string =>
  text.includes('PRIVATE KEY') ? text.replace(PRIVATE_KEY, '$1[hidden]') : text
