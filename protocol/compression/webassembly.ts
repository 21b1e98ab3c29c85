/**
 * Declares the parts of the global `WebAssembly` object that the codecs use. Node's type definitions do not include
 * that object.
 */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object, imports: object) => { exports: unknown }
  Memory: new (pages: { initial: number; maximum: number }) => { buffer: ArrayBuffer }
}

const PAGE_BYTES = 64 * 1024

export const compileWasm = (bytes: Uint8Array): object => new WebAssembly.Module(bytes)

export const instantiateWasm = (module: object, imports: object): { exports: unknown } =>
  new WebAssembly.Instance(module, imports)

/** Creates a WebAssembly memory of fixed size. It cannot grow, so views of its buffer always stay valid. */
export function createWasmMemory(minBytes: number): { buffer: ArrayBuffer } {
  const pages = Math.ceil(minBytes / PAGE_BYTES)
  return new WebAssembly.Memory({ initial: pages, maximum: pages })
}
