/** Tests turn this on. A reused buffer is then overwritten as soon as its bytes are invalid, which shows who has kept them. */
export const poisoning = { isOn: false }

export function maybePoison(bytes: Uint8Array): void {
  if (poisoning.isOn) bytes.fill(0xdb)
}
