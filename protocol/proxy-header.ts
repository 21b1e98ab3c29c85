// HAProxy's PROXY protocol puts a header before the client's bytes. Like Apache Kafka, a listener does not read it.

/** The first four bytes of its versions 1 and 2. */
const STARTS = ['PROX', '\r\n\r\n']

export const PROXY_HEADER_PROBLEM = 'a proxy has sent a header of the PROXY protocol, which this listener does not read'

export const isProxyHeader = (bytes: Buffer): boolean => STARTS.includes(bytes.toString('latin1', 0, 4))
