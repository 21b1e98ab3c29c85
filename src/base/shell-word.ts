/** Quotes a name or a path if necessary, so that a shell reads it as a single argument. */
export const shellWord = (name: string): string =>
  /^[\w/][\w./:,-]*$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`
