// Runs before any other file, so it uses only the syntax of old releases. Bun and Deno report the version that they imitate.
const OLDEST = 26

/** The sentence for a runtime that is too old, or undefined. */
const refusal =
  Number.parseInt(process.versions.node, 10) < OLDEST
    ? `Odradek needs Node.js ${OLDEST} or newer, but this runtime has the version ${process.versions.node}.`
    : undefined

module.exports = { refusal }
