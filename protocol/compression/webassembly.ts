/** The members used here. Node's types do not declare this global. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object, imports: object) => { exports: unknown }
}

export const compileWasm = (bytes: Uint8Array): object => new WebAssembly.Module(bytes)

export const instantiateWasm = (module: object, imports: object): { exports: unknown } =>
  new WebAssembly.Instance(module, imports)
