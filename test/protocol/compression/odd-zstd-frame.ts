/**
 * A slightly damaged zstd frame with one record. One bit of a Huffman stream is flipped, so that the stream does not
 * end where it should. The 64-bit libzstd in Apache Kafka and in `node:zlib` decodes the frame anyway, but the
 * WebAssembly decoder rejects it.
 */
export const ODD_ZSTD_FRAME: Buffer = Buffer.from(
  `KLUv/WA2AEUGAGYTMRuQJUkbv767u7u7O8VeWqsqHrkpRS6VmRnaz1osACkAJwDaoWg05GXxqTyCSVMkDt0TqWUb24LZeMgGy7ViioqQI42W
  DiIAIAOCIAgECDcJTEL1QfY2QpjBLPawR8xE5au/d5T0IzK1k4I+eyskXSsUofdyhwR1olNSkav/mlFCRJYqPwVm6EHTZPM12rFzdmy9NN//
  szustXkUJcHBnV6PXbFFObHOSRu6N4Q5+ZoVEgVHWEIKK5bKW7PKH3mH6aj+gBYA`,
  'base64',
)
