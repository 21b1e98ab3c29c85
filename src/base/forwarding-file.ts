import type { DiskFile } from './disk.ts'

/** Passes each call on to another file. A subclass overrides the calls that it changes. */
export class ForwardingFile implements DiskFile {
  readonly path: string
  readonly #file: DiskFile

  constructor(file: DiskFile) {
    this.path = file.path
    this.#file = file
  }

  get underlying(): DiskFile {
    return this.#file.underlying
  }

  size(): number {
    return this.#file.size()
  }

  write(position: number, buffers: readonly Uint8Array[]): void {
    this.#file.write(position, buffers)
  }

  read(position: number, into: Uint8Array): number {
    return this.#file.read(position, into)
  }

  readAsync(position: number, into: Uint8Array): Promise<number> {
    return this.#file.readAsync(position, into)
  }

  truncate(size: number): void {
    this.#file.truncate(size)
  }

  sync(): void {
    this.#file.sync()
  }

  syncAsync(): Promise<void> {
    return this.#file.syncAsync()
  }

  close(): void {
    this.#file.close()
  }
}
