import { CUT, crashAtDiskOperation } from '../disk-crashes.ts'
import type { SimNode } from '../sim-node.ts'
import type { FaultScript } from './script-context.ts'

const STALL_MS = 4000

const replicaOf = (node: SimNode) => node.components?.broker?.replicas.partition('events', 0)
const leads = (node: SimNode): boolean => replicaOf(node)?.isLeader === true
const endOf = (node: SimNode): number => replicaOf(node)?.log.writtenEndOffset ?? 0

/** Makes a former leader truncate its log. It crashes at the cut, or its disk stalls while the leader changes again. */
export const interruptedTruncation = (by: 'a crash' | 'an election'): FaultScript =>
  function* interruptedTruncation(context) {
    const { world, random } = context
    yield () => world.nodes.some((node) => leads(node) && replicaOf(node)!.highWatermark > 0)
    const former = world.nodes.find(leads)!
    const others = world.nodes.filter((node) => node !== former)
    context.cut(former, ...others)
    yield () => others.every((other) => endOf(other) < endOf(former))
    former.kill('written')
    for (const other of others) context.heal(former, other)
    yield context.after(100)
    former.boot()
    if (by === 'a crash') {
      crashAtDiskOperation(world, former, { aim: CUT, random, onCrash() {} })
      yield () => former.crashBefore === undefined
      return
    }
    let isTruncating = false
    world.eventReaders.push(({ node, event, fields }) => {
      const log = replicaOf(former)?.log
      if (isTruncating || node !== former || event !== 'truncation' || !log || fields.dir !== log.dir) return
      isTruncating = true
      former.stallTruncation(log, STALL_MS)
    })
    yield () => isTruncating
    const leader = others.find(leads)
    leader?.kill('written')
    yield context.after(100)
    leader?.boot()
    yield context.after(STALL_MS)
  }
