// Checks that the schema registry agrees with protoc, the Protobuf compiler, on how to parse and print .proto files.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { createFileRegistry, fromBinary, toBinary, toJson } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { parseSchema } from '../../../src/registry/formats/parse.ts'

const WORK = 'target/protos'

/**
 * Compiles a .proto text with protoc. Returns the file's descriptor, and a registry of Protobuf types with which the
 * descriptor's options can be decoded.
 */
function compile(name, text, imports) {
  rmSync(WORK, { recursive: true, force: true })
  for (const [path, each] of Object.entries({ ...imports, [name]: text })) {
    mkdirSync(dirname(join(WORK, path)), { recursive: true })
    writeFileSync(join(WORK, path), each)
  }
  execFileSync('protoc', [`-I${WORK}`, '--include_imports', `-o${WORK}/set`, name], { stdio: 'pipe' })
  const set = fromBinary(FileDescriptorSetSchema, readFileSync(`${WORK}/set`))
  return { file: set.file.at(-1), registry: createFileRegistry(set) }
}

/**
 * Checks that the schema registry interprets one .proto file in the same way as protoc. `imports` holds the text of
 * each imported file that is not built in.
 */
export function checkFile(name, text, imports = {}) {
  const references = Object.keys(imports).map((path) => ({ name: path, subject: path, version: 1 }))
  const parse = (schema) =>
    parseSchema({ schemaType: 'PROTOBUF', schema, references }, ({ subject }) => ({
      schemaType: 'PROTOBUF',
      schema: imports[subject],
    }))
  const { file, registry } = compile(name, text, imports)
  // If an RPC method is declared with empty braces, protoc gives it an empty `options` object. The comparison ignores
  // that object.
  const jsonOf = (descriptor) =>
    JSON.parse(
      JSON.stringify({ ...toJson(FileDescriptorProtoSchema, descriptor, { registry }), name }).replaceAll(
        ',"options":{}',
        '',
      ),
    )
  const expected = jsonOf(file)
  const ours = parse(text)
  assert.deepEqual(jsonOf(fromBinary(FileDescriptorProtoSchema, Buffer.from(ours.serialized(), 'base64'))), expected)
  assert.deepEqual(jsonOf(compile(name, ours.text, imports).file), expected)
  assert.equal(parse(Buffer.from(toBinary(FileDescriptorProtoSchema, file)).toString('base64')).text, ours.text)
  assert.deepEqual(jsonOf(compile(name, ours.normalText(), imports).file).messageType, expected.messageType)
}

export function compiles(text) {
  try {
    return Boolean(compile('case.proto', text, {}))
  } catch {
    return false
  }
}
