// Names the time zone of the browser. The console shows local time, while logs and decoded timestamps have UTC.

/** Returns the browser's offset from UTC at a time, such as UTC+01:00, or UTC if there is no offset. */
export function zoneAt(ms: number): string {
  const minutes = -new Date(ms).getTimezoneOffset()
  if (!minutes) return 'UTC'
  return `UTC${minutes < 0 ? '−' : '+'}${new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16)}`
}

export const utcTime = (ms: number): string =>
  ms < 0 ? '–' : (new Date(ms).toJSON()?.replace('T', ' ').slice(0, -1) ?? String(ms))
