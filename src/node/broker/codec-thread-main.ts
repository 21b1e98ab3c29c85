// The program of the threads that check and recompress produced batches (ADR 12).
import { answerCalls } from '../../base/system/thread.ts'
import { systemClock } from '../../base/system/time.ts'
import { answerJob, type ThreadJob } from '../../replica/codec-threads/thread-check.ts'

answerCalls((job: ThreadJob | null) => answerJob(job, systemClock))
