import type { Scheduler } from '../base/scheduling/scheduler.ts'
import type { MetadataTopic } from './metadata/metadata-topic.ts'
import type { Ownership } from './owner/ownership.ts'
import type { TieringPorts } from './ports.ts'

export class Counter {
  requests = 0
  errors = 0
  bytes = 0

  async count<T>(request: Promise<T>): Promise<T> {
    this.requests++
    try {
      return await request
    } catch (error) {
      this.errors++
      throw error
    }
  }
}

export type Counters = Readonly<Record<'copy' | 'fetch' | 'delete' | 'followerStart', Counter>>

/** What the parts of tiered storage share. */
export interface TieringContext extends TieringPorts {
  readonly metadata: MetadataTopic
  readonly ownership: Ownership
  readonly scheduler: Scheduler
  countersOf(topic: string): Counters
}
