import t from 'tap'
import { requestOf, typeOfSchemaFile } from '../../src/registry/schema-files.ts'

const address = { type: 'record', name: 'Address', namespace: 'shop', fields: [] }
const earlier = [{ subject: 'address', text: JSON.stringify(address), schemaType: 'AVRO', version: 1 } as const]

function referencesOf(...fields: object[]): string[] {
  const text = JSON.stringify({ type: 'record', name: 'Order', namespace: 'shop', fields })
  return requestOf({ subject: 'order', text }, earlier).references!.map(({ name }) => name)
}

t.test(
  'when schema files are registered at startup, an Avro file that uses a type from an earlier file automatically gets a schema reference to it',
  async (t) => {
    t.same(referencesOf({ name: 'Address', type: 'Address' }), ['shop.Address'])
    t.same(referencesOf({ name: 'to', type: ['null', { type: 'array', items: 'shop.Address' }] }), ['shop.Address'])
    t.same(referencesOf({ name: 'kind', type: { type: 'enum', name: 'Kind', symbols: ['Address'] } }), [])
    const own = { name: 'to', type: { ...address, namespace: undefined } }
    t.same(referencesOf(own, { name: 'from', type: 'Address' }), [])
    const foreign = { name: 'to', type: { ...address, namespace: 'post' } }
    t.same(referencesOf(foreign, { name: 'from', type: 'shop.Address' }), ['shop.Address'])
  },
)

t.test(
  'if the name of a schema file ends in .json, the text of the file decides whether the schema is Avro, Protobuf or JSON Schema',
  async (t) => {
    const cases = {
      '{"type":"array","items":"string"}': 'AVRO',
      '{"type":"array","items":{"type":"long"}}': 'AVRO',
      '{"type":"map","values":"string"}': 'AVRO',
      '// clicks\n{"type":"record","name":"A","fields":[]}': 'AVRO',
      '{"type":"record","name":"A",}': 'AVRO',
      '/* licence */\nsyntax = "proto3";': 'PROTOBUF',
      '{"type":"array","items":{"type":"string"}}': 'JSON',
      '{"type":"string"}': 'JSON',
    }
    for (const [text, type] of Object.entries(cases)) t.equal(typeOfSchemaFile('schema.json', text), type, text)
  },
)
