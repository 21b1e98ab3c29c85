import type { StoreEvidence, StoreTask } from '../../../protocol/store-observations.ts'
import { senderOf } from '../audit.ts'
import type { Caller } from './extension.ts'

export const askStore = ({ services, may }: Caller, task?: StoreTask): Promise<StoreEvidence | null> | undefined =>
  services.observer?.askStore(task).then((answer) => {
    if (answer?.unknown) return { ...answer, unknown: answer.unknown.filter(({ topic }) => may.topic(topic)) }
    if (answer?.scrub === undefined) return answer
    const { scrub } = answer
    const partitions = scrub.partitions.filter(({ topic }) => may.topic(topic))
    const losses = scrub.losses.filter(({ topic }) => may.topic(topic))
    return {
      ...answer,
      scrub: { ...scrub, partitions, losses, moreLosses: scrub.moreLosses + scrub.losses.length - losses.length },
    }
  })

export function runStoreTask(task: StoreTask, caller: Caller): Promise<StoreEvidence | null> | undefined {
  const { services, context } = caller
  if (task.kind === 'purge' ? task.topicId !== undefined : task.kind !== 'scrub')
    services.logger.info(`a client has asked tiered storage for ${task.kind}`, senderOf(context))
  return askStore(caller, task)
}
