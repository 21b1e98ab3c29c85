// Formats a label for the browser's time zone. The console shows local time, whereas logs and decoded timestamps use
// UTC, so the user needs the label to compare these times.

/**
 * Returns the UTC offset that the browser's time zone has at the given time. The result looks like `UTC+01:00`, or is
 * just `UTC` if the offset is zero.
 */
export function zoneAt(ms: number): string {
  const minutes = -new Date(ms).getTimezoneOffset()
  if (!minutes) return 'UTC'
  return `UTC${minutes < 0 ? '−' : '+'}${new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16)}`
}

export const utcTime = (ms: number): string =>
  ms < 0 ? '–' : (new Date(ms).toJSON()?.replace('T', ' ').slice(0, -1) ?? String(ms))
