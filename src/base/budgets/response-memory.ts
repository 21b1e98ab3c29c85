import { fitToMemory } from '../system/memory.ts'

/** How much memory the responses that clients have not received yet may use together. */
export const MAX_RESPONSE_MEMORY = fitToMemory(128 * 1024 * 1024)

/** The parts of that memory above which a remedy begins. */
export const RESPONSE_LEVELS = {
  /** A consumer must first show that it reads. */
  proof: 1 / 2,
  /** Clients that have stopped reading are disconnected. */
  eviction: 3 / 4,
} as const
