import { type EndpointDescription, fieldsByPlace, namesInPath } from './endpoint.ts'
import type { Fields } from './fields.ts'
import type { Shape } from './shape.ts'

export interface ApiDescription {
  readonly title: string
  readonly version: string
  readonly endpoints: readonly EndpointDescription[]
  /** The description of each HTTP error status, by status code. */
  readonly failures: Readonly<Record<number, string>>
  /** The schemas to which the endpoints refer by name. The `Error` schema describes the body of an error response. */
  readonly schemas: Readonly<Record<'Error', Shape<unknown>>>
}

/** Returns a schema that refers to one of the named schemas. */
export const schemaRef = <T>(name: string): Shape<T> => ({ $ref: `#/components/schemas/${name}` })

const content = (schema: Shape<unknown>) => ({ content: { 'application/json': { schema } } })

/** Returns the OpenAPI 3.1 document of a server. */
export function openApiOf({ title, version, endpoints, failures, schemas }: ApiDescription): object {
  const failed = Object.fromEntries(
    Object.entries(failures).map(([status, description]) => [status, { description, ...content(schemaRef('Error')) }]),
  )
  const paths: Record<string, Record<string, object>> = {}
  for (const endpoint of endpoints)
    paths[endpoint.path] = { ...paths[endpoint.path], [endpoint.method.toLowerCase()]: operationOf(endpoint, failed) }
  return { openapi: '3.1.0', info: { title, version }, paths, components: { schemas } }
}

function operationOf(endpoint: EndpointDescription, failed: object): object {
  const { query, body } = fieldsByPlace(endpoint)
  const inPath = namesInPath(endpoint.path).map((name) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: name === 'id' ? 'integer' : 'string' },
  }))
  const inQuery = Object.entries(query).map(([name, field]) => ({
    name,
    in: 'query',
    description: field.doc,
    ...(field.required && { required: true }),
    schema: { type: field.type },
  }))
  return {
    summary: endpoint.doc,
    parameters: [...inPath, ...inQuery],
    ...(Object.keys(body).length > 0 && { requestBody: { required: true, ...content(schemaOf(body)) } }),
    responses: { 200: { description: 'Done.', ...content(endpoint.returns) }, ...failed },
  }
}

const schemaOf = (fields: Fields): Shape<unknown> => ({
  type: 'object',
  required: Object.keys(fields).filter((name) => fields[name]!.required),
  properties: Object.fromEntries(
    Object.entries(fields).map(([name, { type, doc, items }]) => [
      name,
      { type, description: doc, ...(items && { items }) },
    ]),
  ),
})
