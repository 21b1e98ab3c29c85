// Records are written by a newer schema, edited by an older one, and read by the newer one again.
import { deepStrictEqual, ok } from 'node:assert'
import * as fc from 'fast-check'
import t from 'tap'
import type { Json } from '../../../src/base/json/value.ts'
import type { Schema } from '../../../src/registry/formats/schema.ts'
import { protobuf } from './helpers.ts'

// biome-ignore lint/suspicious/noExplicitAny: decoded JSON, which the tests change freely
type Data = any

const bare = { message: 'Trip' }
const trip = (isNewer: boolean) =>
  protobuf(`syntax = "proto2"; import "google/protobuf/any.proto";
    enum Kind { BUS = 1; ${isNewer ? 'BOAT = 7;' : ''} }
    message Trip {
      optional string route = 1; optional Kind kind = 2; optional Trip next = 3; repeated Trip stops = 4;
      map<sint32, Trip> legs = 5; repeated Kind kinds = 6 [packed = true]; optional google.protobuf.Any extra = 7;
      optional ${isNewer ? 'bytes' : 'string'} name = 8; map<string, Kind> by_name = 9;
      optional group Inner = 10 { optional Trip trip = 1; ${isNewer ? 'optional fixed32 more = 2;' : ''} }
      oneof end { Trip last = 11; Kind last_kind = 12; }
      ${isNewer ? 'optional int64 newer = 20; optional string remark = 100;' : 'extensions 100 to 199;'}
    }`)
const [OLDER, NEWER] = [trip(false), trip(true)]

function read(schema: Schema, payload: Buffer) {
  let hidden: string | undefined
  const json: Data = schema.decode(payload, { bare, onHidden: (what) => (hidden = what) })
  return { json, hidden }
}

function edit(schema: Schema, payload: Buffer, change: (json: Data) => unknown) {
  const { json } = read(schema, payload)
  change(json)
  let dropped: string | undefined
  const bytes = schema.encode(json, { bare, edited: { payload, bare, onJoined: (what) => (dropped = what) } })
  return { bytes, dropped }
}

const written = (json: unknown) => NEWER.encode(json as Json, { bare })

/** The paths of all trips in a trip. */
const pathsIn = (json: Data): (string | number)[][] => [
  [],
  ...[
    ...['next', 'extra', 'last'].map((name) => [name]),
    ['inner', 'trip'],
    ...['stops', 'legs'].flatMap((name) => Object.keys(json[name] ?? {}).map((key) => [name, key])),
  ].flatMap((path) => (at(json, path) ? pathsIn(at(json, path)).map((rest) => [...path, ...rest]) : [])),
]
const at = (json: Data, path: readonly (string | number)[]) => path.reduce((inner, step) => inner?.[step], json)

t.test('an edit keeps unknown fields and enum values at any depth, or says that it drops them', async (t) => {
  const kind = fc.constantFrom('BUS', 'BOAT')
  const { value } = fc.letrec<{ value: object; leaf: object; branch: object }>((tie) => ({
    value: fc.oneof({ maxDepth: 3 }, tie('leaf'), tie('branch'), tie('branch')),
    leaf: fc.record(
      {
        route: fc.constantFrom('a', 'b'),
        kind,
        kinds: fc.array(kind, { maxLength: 3 }),
        name: fc.constantFrom('QQ==', '/w=='),
        by_name: fc.dictionary(fc.constantFrom('', 'x'), kind),
        newer: fc.constantFrom('0', '-5'),
        remark: fc.string(),
      },
      { requiredKeys: [] },
    ),
    branch: fc
      .tuple(
        tie('leaf'),
        fc.oneof(
          fc.record({ next: tie('value'), last_kind: kind }),
          fc.record({ last: tie('value') }),
          fc.record({ stops: fc.array(tie('value'), { maxLength: 3 }) }),
          fc.record({ legs: fc.dictionary(fc.constantFrom('0', '-1', '300'), tie('value')) }),
          fc.record({ inner: fc.record({ trip: tie('value'), more: fc.nat() }) }),
          fc.record({ extra: tie('value').map((one) => ({ ...one, '@type': 'type.googleapis.com/Trip' })) }),
        ),
      )
      .map(([own, inner]) => ({ ...own, ...inner })),
  }))
  const seen = { kept: 0, dropped: 0 }
  const property = fc.property(value, fc.nat(), (json, choice) => {
    const original = written(json)
    const { json: shown, hidden } = read(OLDER, original)
    // The newer schema can write all that the older one shows, if it is not garbled.
    const asBytes = (name: string, one: Data) => (name === 'name' ? Buffer.from(one).toString('base64') : one)
    const isWhole = written(JSON.parse(JSON.stringify(shown, asBytes))).equals(original)
    deepStrictEqual(hidden === undefined, isWhole, 'the read says exactly when something is hidden')
    const paths = pathsIn(shown)
    const path = paths[choice % paths.length]!
    const change = (root: unknown) => Object.assign(at(root, path), { route: 'edited' })
    const { bytes, dropped } = edit(OLDER, original, change)
    const expected = read(NEWER, original).json
    change(expected)
    if (dropped === undefined) deepStrictEqual(read(NEWER, bytes).json, expected)
    else ok(path.includes('stops'), `only an edit in a list drops something, but not ${dropped}`)
    change(shown)
    deepStrictEqual(read(OLDER, bytes).json, shown)
    if (hidden !== undefined) seen[dropped === undefined ? 'kept' : 'dropped']++
  })
  await t.resolves(fc.assert(property, { numRuns: 200 }))
  t.ok(seen.kept > 50 && seen.dropped > 0, JSON.stringify(seen))
})

t.test('a read names what is hidden, and so does an edit that replaces it', async (t) => {
  const cases: [object, string, (json: Data) => unknown][] = [
    [{ next: { remark: 'a' } }, 'the unknown field 100 of Trip.next', (json) => delete json.next],
    [{ kind: 'BOAT' }, 'the unknown enum value 7 of Trip.kind', (json) => (json.kind = 'BUS')],
    [{ last_kind: 'BOAT' }, 'the unknown enum value 7 of Trip.last_kind', (json) => (json.last = {})],
    [{ name: '/w==' }, 'the bytes of Trip.name that are not UTF-8', (json) => (json.name += '!')],
    [{ stops: [{ newer: 1 }, {}] }, 'the unknown field 20 of Trip.stops', (json) => json.stops.shift()],
    [{ legs: { 1: { newer: 1 } } }, 'the unknown field 20 of Trip.legs', (json) => (json.legs = { 2: {} })],
  ]
  for (const [json, what, change] of cases) {
    t.equal(read(OLDER, written(json)).hidden, what)
    t.equal(edit(OLDER, written(json), change).dropped, what)
  }
})

t.test('an edit cannot set a field to a value that its closed enum lacks', async (t) => {
  t.throws(() => edit(OLDER, written({}), (json) => (json.kind = 9)), /the unknown enum value 9 of Trip.kind/)
})

t.test('the items of a list keep what they hide when they move', async (t) => {
  const stops = [
    { route: 'a', newer: 1 },
    { route: 'b', newer: 2 },
  ]
  t.same(
    edit(OLDER, written({ stops }), (json) => json.stops.reverse().push({})),
    { bytes: written({ stops: [...stops.toReversed(), {}] }), dropped: undefined },
  )
})

t.test('an extension that the schema declares is shown, and is not hidden', async (t) => {
  const schema = protobuf(`syntax = "proto2"; message Trip { extensions 100 to 199; }
    extend Trip { optional string remark = 100; }`)
  t.same(read(schema, written({ remark: 'a' })), { json: { '[remark]': 'a' }, hidden: undefined })
  t.same(edit(schema, written({ remark: 'a' }), (json) => (json['[remark]'] = 'b')).bytes, written({ remark: 'b' }))
})

// A message with extensions takes another path through the decoder.
for (const extensions of ['', 'extensions 100 to 199;'])
  t.test(
    `an unset field shows its default, and stays unset in an edit ${extensions && 'with extensions'}`,
    async (t) => {
      const schema = protobuf(`syntax = "proto2"; message Trip { optional string route = 1; optional Trip next = 3;
      optional int64 seats = 4 [default = -7]; optional float share = 5 [default = 0.1];
      optional bytes mark = 6 [default = "\\377"]; optional double far = 7 [default = inf];
      ${extensions && 'enum Kind { BUS = 1; BOAT = 2; } optional Kind kind = 8 [default = BOAT];'} ${extensions} }`)
      const defaults = { seats: '-7', share: 0.1, mark: '/w==', far: 'Infinity', ...(extensions && { kind: 'BOAT' }) }
      t.strictSame(read(schema, written({ next: {} })).json, { next: defaults, ...defaults })
      t.same(edit(schema, written({ next: {} }), (json) => (json.route = 'a')).bytes, written({ route: 'a', next: {} }))
      const set = schema.encode({ seats: '-7' }, { bare })
      t.equal(edit(schema, set, (json) => delete json.seats).bytes.length, 0)
    },
  )

t.test('an edited item of a list leaves its defaults unset, and set, as they were', async (t) => {
  const schema = protobuf(`syntax = "proto2"; message Trip { optional string route = 1; optional Trip next = 3;
    repeated Trip stops = 4; optional int32 seats = 5 [default = 7];
    repeated group Leg = 6 { optional int32 km = 1; optional bool paid = 2 [default = true]; } }`)
  const tripOf = (route: string, km: number) =>
    schema.encode({ stops: [{}, { route, next: {} }, { route, seats: 7 }], leg: [{ km }] }, { bare })
  const { bytes } = edit(schema, tripOf('a', 1), (json) => {
    json.stops[1].route = json.stops[2].route = 'b'
    json.leg[0].km = 2
  })
  t.same(bytes, tripOf('b', 2))
  const stopsOf = (...stops: Json[]) => schema.encode({ stops }, { bare })
  const shorten = (json: Data) => {
    json.stops.shift()
    json.stops[0].route = 'c'
  }
  const [unset, set] = [{ route: 'a' }, { route: 'b', seats: 7 }]
  t.same(edit(schema, stopsOf(set, set), shorten).bytes, stopsOf({ route: 'c', seats: 7 }))
  t.throws(() => edit(schema, stopsOf(unset, set), shorten), /in separate steps/, 'it may be either item')
  const withUnknown = Buffer.from('2203a00101', 'hex')
  t.same(edit(schema, withUnknown, (json) => (json.stops[0].route = 'a')).bytes, stopsOf(unset))
})

t.test('a member of a oneof that an edit sets replaces a member that the schema lacks', async (t) => {
  const [older, newer] = ['', 'string boat = 2;'].map((member) =>
    protobuf(`syntax = "proto3"; message Trip { oneof by { string bus = 1; ${member} } ${member && 'int32 km = 3;'} }`),
  ) as [Schema, Schema]
  const { bytes } = edit(older, newer.encode({ boat: 'a', km: 5 }, { bare }), (json) => (json.bus = 'b'))
  t.strictSame(read(newer, bytes).json, { bus: 'b', km: 5 })
})
