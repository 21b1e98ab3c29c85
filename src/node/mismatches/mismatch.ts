import type { Mismatch } from '../../../protocol/observations.ts'
import { clusterCommands } from '../../base/advice.ts'

export const MANUAL = 'See docs/changes.md.'

/** Words a mismatch for the log. */
export const mismatchText = ({ summary, advice, command }: Mismatch): string =>
  [summary, advice, ...(command ? [clusterCommands().ofWords(command)] : [])].join(' ')
