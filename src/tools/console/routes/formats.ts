// What the dialog that produces a record needs to know of a topic's formats.
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { oneOfTexts, optional, required } from '../../../http/fields.ts'
import { HttpError } from '../../../http/routes.ts'
import { ValueError } from '../../../registry/formats/schema.ts'
import type { RecordPart } from '../../../registry/records/framing.ts'
import { ledPartitions } from '../../client/topic-partitions.ts'
import { isFile, isSubject, PARTS, PLAIN_FORMATS, type StatedFormat } from '../../records/stated-formats.ts'
import { type Data, Example, type Proposal, Proposals } from '../answers.ts'
import { type Call, endpoint } from '../endpoint.ts'
import { topicOf } from '../outdated.ts'
import { kept, VIEWS } from '../records/kept.ts'
import { search } from '../records/search.ts'
import { kindOf, shown } from '../records/shown.ts'
import { checkReadable } from '../schema-rights.ts'
import { withRecord } from './records.ts'

/** The newest records may be tombstones, or lack a key. */
const NEWEST = { from: 'newest', at: 0, limit: 10, headers: [], columns: [] } as const
const NOTHING: Proposal = { format: null, isStated: false, subject: null, version: null, file: null, message: null }

type Newest = { [Part in RecordPart]?: Data['decoded'] | undefined }

/** Returns the newest key and value with a schema id. A user who may write a topic but not read it gets none. */
async function newestOf(call: Call): Promise<Newest> {
  const newest: Newest = {}
  try {
    const wanted = { ...NEWEST, filter: undefined, cursor: undefined, after: undefined }
    const { records } = await search(call, ledPartitions([await topicOf(call)]), wanted)
    for (const part of PARTS) {
      const record = records.find((one) => one[part]?.decoded)
      if (record === undefined) continue
      const whole = await withRecord(call, `${record.partition}:${record.offset}`, (found) =>
        shown(kept(found, VIEWS.record), call.serdes, call.topic, VIEWS.record),
      )
      newest[part] = whole[part]?.decoded
    }
  } catch (error) {
    if (!(error instanceof ExpectedError || error instanceof HttpError)) throw error
  }
  return newest
}

async function proposalOf({ serdes, topic }: Call, part: RecordPart, newest: Newest[RecordPart]): Promise<Proposal> {
  const stated = serdes.formatOf(topic, part)
  if (isFile(stated))
    return { ...NOTHING, format: 'file', isStated: true, file: stated.file, message: stated.message ?? null }
  if (stated !== undefined && !isSubject(stated)) return { ...NOTHING, format: kindOf(stated), isStated: true }
  const subjects = newest?.subjects ?? []
  const usual = (await serdes.usualSubject(topic, part))?.subject
  const subject = stated?.subject ?? (usual && subjects.includes(usual) ? usual : (subjects[0] ?? usual))
  if (subject === undefined) return NOTHING
  const message = stated?.message ?? (subjects.includes(subject) ? newest!.message : null)
  return {
    ...NOTHING,
    format: 'subject',
    isStated: stated !== undefined,
    subject,
    version: stated?.version ?? null,
    message,
  }
}

function fileOf({ serdes, topic }: Call, part: RecordPart, message: string | undefined): StatedFormat {
  const stated = serdes.formatOf(topic, part)
  if (isFile(stated)) return { ...stated, message: message ?? stated.message }
  throw new HttpError(400, `The formats name no file for the ${part}s of ${topic}.`)
}

export const FORMATS = [
  endpoint({
    method: 'GET',
    path: '/api/topics/{topic}/formats',
    doc: 'Proposes how to encode a new key and value: as stated for the topic, or by the subject of its newest record, or by TOPIC-key and TOPIC-value.',
    readsAll: true,
    returns: Proposals,
    run: async (call) => {
      const mayHaveIds = PARTS.map((part) => call.serdes.formatOf(call.topic, part)).some(
        (one) => !one || isSubject(one),
      )
      const newest = call.registry && mayHaveIds ? await newestOf(call) : {}
      return { key: await proposalOf(call, 'key', newest.key), value: await proposalOf(call, 'value', newest.value) }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/topics/{topic}/example',
    doc: 'Returns an example of a key or value in a format, and the messages of a Protobuf schema.',
    readsAll: true,
    fields: {
      part: required('string', 'key or value.'),
      format: optional(
        'string',
        `${PLAIN_FORMATS.join(', ')}, or file (the default) for the file that is stated for the topic.`,
      ),
      subject: optional('string', 'Takes the place of the format.'),
      version: optional('integer', 'Of the subject. Default: the latest.'),
      message: optional('string', 'The Protobuf message.'),
    },
    returns: Example,
    run: async (call, { part, format: name = 'file', subject, version, message }) => {
      const kind = oneOfTexts('format', name, [...PLAIN_FORMATS, 'file'])
      const which = oneOfTexts('part', part, PARTS)
      if (subject) await checkReadable(call, subject)
      const format = subject ? { subject, version, message } : kind === 'file' ? fileOf(call, which, message) : kind
      const messages = await call.serdes.messagesOf(format)
      // The user needs the messages also if this version lacks the chosen one, or if its example is too large.
      const json = await call.serdes
        .sample(format)
        .catch((error) => (error instanceof ValueError ? null : Promise.reject(error)))
      return { json, messages }
    },
  }),
]
