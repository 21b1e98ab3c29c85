import { execFileSync, execSync } from 'node:child_process'

/** Runs npm or mvn. On Windows these are batch files, which need a shell. The arguments must not need an escape. */
export const runScript = (command, args, options) =>
  process.platform === 'win32'
    ? execSync([command, ...args.map((word) => `"${word}"`)].join(' '), options)
    : execFileSync(command, args, options)
