import type { AvroType } from './types.ts'

export const isFixedUuid = (type: AvroType): boolean =>
  type.kind === 'fixed' && type.size === 16 && type.properties.logicalType === 'uuid'

export const uuidText = (bytes: Buffer): string =>
  bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')

/** Returns undefined if the text is not a UUID. */
export const uuidBytes = (text: string): Buffer | undefined =>
  /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text) ? Buffer.from(text.replaceAll('-', ''), 'hex') : undefined
