import { ALL_ROUTES, type Endpoint } from './http-routes.ts'
import { listOf, ref, SCHEMAS, type Schema } from './http-schemas.ts'

const content = (schema: Schema) => ({ content: { 'application/json': { schema } } })
const failure = (description: string) => ({ description, ...content(ref('Error')) })

const FAILURES = {
  400: failure('The request is wrong.'),
  401: failure('The broker has a token, and the request lacks it.'),
  403: failure('The request comes from a web page or, without a token, not from this machine.'),
  504: failure('The wait has reached its time limit.'),
}

/** Describes the routes for programs, in OpenAPI 3.1. */
export function openApi(version: string): object {
  const paths: Record<string, Record<string, object>> = {}
  for (const route of ALL_ROUTES) {
    paths[route.path] = { ...paths[route.path], [route.method.toLowerCase()]: operationOf(route) }
  }
  return { openapi: '3.1.0', info: { title: 'Odradek in tests', version }, paths, components: { schemas: SCHEMAS } }
}

function operationOf({ path, doc, query = {}, body, takesRecords, returns }: Endpoint): object {
  const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: name === 'id' ? 'integer' : 'string' },
  }))
  const inQuery = Object.entries(query).map(([name, field]) => ({
    name,
    in: 'query',
    description: field.doc,
    schema: { type: field.type },
  }))
  const schema = takesRecords ? RECORDS : body && schemaOf(body)
  return {
    summary: doc,
    parameters: [...inPath, ...inQuery],
    ...(schema && { requestBody: { required: true, ...content(schema) } }),
    responses: { 200: { description: 'Done.', ...content(returns) }, ...FAILURES },
  }
}

const RECORDS = { type: 'object', required: ['records'], properties: { records: listOf(ref('NewRecord')) } }

const schemaOf = (fields: NonNullable<Endpoint['body']>) => ({
  type: 'object',
  required: Object.keys(fields).filter((name) => fields[name]!.required),
  properties: Object.fromEntries(
    Object.entries(fields).map(([name, { type, doc }]) => [name, { type, description: doc }]),
  ),
})
