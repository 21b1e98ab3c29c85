// Finds and damages the files of a node. Changes are made in place, so that a running node sees them too.

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { BatchField, type BatchView, batches } from '../../../protocol/records/batch.ts'
import type { SoakNode } from '../nodes.ts'

export const METADATA = '__cluster_metadata'

export const dataDir = (node: SoakNode): string => node.property('log.dirs')

export const partitionDir = (node: SoakNode, topic: string): string => join(dataDir(node), `${topic}-0`)

export const remove = (path: string): void => rmSync(path, { recursive: true })

/** Returns the segments of partition 0, or its files with another suffix, oldest first. */
export function filesOf(node: SoakNode, topic: string, suffix = '.log'): string[] {
  const dir = partitionDir(node, topic)
  const names = readdirSync(dir).filter((name) => name.endsWith(suffix))
  return names.sort().map((name) => join(dir, name))
}

export const batchesIn = (file: string): BatchView[] => [...batches(readFileSync(file))]

/** Changes the bytes of a file. It gets one batch, whose `buffer` is the whole file. */
export type Damage = (batch: BatchView) => void

const flip = (bytes: Buffer, at: number, bit: number): void => void bytes.writeUInt8(bytes[at]! ^ bit, at)

export const zeros =
  (bytes: number): Damage =>
  ({ buffer, start }) =>
    void buffer.fill(0, start, Math.min(start + bytes, buffer.length))
export const flippedValue: Damage = ({ buffer, end }) => flip(buffer, end - 3, 0x01)
export const flippedLength: Damage = ({ buffer, start }) => flip(buffer, start + BatchField.LENGTH, 0x10)
export const flippedOffset: Damage = ({ buffer, start }) => flip(buffer, start + BatchField.LENGTH - 2, 0x40)

export type Place = (all: readonly BatchView[]) => BatchView | undefined

export const first: Place = (all) => all[0]
export const middle: Place = (all) => all[all.length >> 1]

/** Damages a file at one of its batches, and returns the path of the file. */
export function damage(file: string, place: Place, change: Damage): string {
  const batch = place(batchesIn(file))!
  change(batch)
  writeFileSync(file, batch.buffer, { flag: 'r+' })
  return file
}
