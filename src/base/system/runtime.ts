/** Bun and Deno report a version of Node too, but lack its private APIs and the flags of its V8. */
export const isNode = (): boolean => !('bun' in process.versions || 'deno' in process.versions)
