import { ObjectStoreError } from '../../base/object-store.ts'
import type { TieringContext } from '../context.ts'
import { isFailure } from '../failures.ts'

const RETRY_FOR_MS = 60_000
const RETRY_MS = 50

/** Outlasts elections, brokers that are still starting, and a store that restarts. A refusal ends it at once. */
export async function repeated<T>({ clock, scheduler }: TieringContext, step: () => Promise<T>): Promise<T> {
  for (const endMs = clock.monotonicMs() + RETRY_FOR_MS; ; await scheduler.pause(RETRY_MS)) {
    try {
      return await step()
    } catch (error) {
      const isRefused = error instanceof ObjectStoreError && error.code === 'refused'
      if (!isFailure(error) || isRefused || clock.monotonicMs() > endMs) throw error
    }
  }
}
