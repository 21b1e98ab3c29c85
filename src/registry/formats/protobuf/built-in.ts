import type { DescFile } from '@bufbuild/protobuf'
import { pb } from './library.ts'

// The built-in `.proto` files, which a schema may import without a schema reference.

/** Declares a message whose fields are numbered from 1. */
const message = (name: string, ...fields: string[]) =>
  `message ${name} { ${fields.map((field, index) => `${field} = ${index + 1};`).join(' ')} }`
const all = (type: string, names: string) => names.split(' ').map((name) => `${type} ${name}`)
const constants = (name: string, names: string) =>
  `enum ${name} { ${names
    .split(' ')
    .map((each, index) => `${each} = ${index};`)
    .join(' ')} }`

const GOOGLE_TYPES: Record<string, string> = {
  calendar_period: constants(
    'CalendarPeriod',
    'CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR',
  ),
  color: `import "google/protobuf/wrappers.proto";
    ${message('Color', ...all('float', 'red green blue'), 'google.protobuf.FloatValue alpha')}`,
  date: message('Date', ...all('int32', 'year month day')),
  datetime: `import "google/protobuf/duration.proto";
    message DateTime {
      int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7;
      oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }
    }
    ${message('TimeZone', ...all('string', 'id version'))}`,
  dayofweek: constants('DayOfWeek', 'DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY'),
  decimal: message('Decimal', 'string value'),
  expr: message('Expr', ...all('string', 'expression title description location')),
  fraction: message('Fraction', ...all('int64', 'numerator denominator')),
  interval: `import "google/protobuf/timestamp.proto";
    ${message('Interval', ...all('google.protobuf.Timestamp', 'start_time end_time'))}`,
  latlng: message('LatLng', ...all('double', 'latitude longitude')),
  localized_text: message('LocalizedText', ...all('string', 'text language_code')),
  money: message('Money', 'string currency_code', 'int64 units', 'int32 nanos'),
  month: constants(
    'Month',
    'MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER',
  ),
  phone_number: `message PhoneNumber {
      ${message('ShortCode', ...all('string', 'region_code number'))}
      oneof kind { string e164_number = 1; ShortCode short_code = 2; }
      string extension = 3;
    }`,
  postal_address: message(
    'PostalAddress',
    'int32 revision',
    ...all('string', 'region_code language_code postal_code sorting_code administrative_area locality sublocality'),
    ...all('repeated string', 'address_lines recipients'),
    'string organization',
  ),
  quaternion: message('Quaternion', ...all('double', 'x y z w')),
  timeofday: message('TimeOfDay', ...all('int32', 'hours minutes seconds nanos')),
}

const DECIMAL = `package confluent.type; ${message('Decimal', 'bytes value', 'uint32 precision', 'int32 scale')}`

const TEXTS = new Map<string, string>([
  ...Object.entries(GOOGLE_TYPES).map(
    ([name, text]) => [`google/type/${name}.proto`, `package google.type; ${text}`] as const,
  ),
  // decimal.proto is listed under two paths, because Confluent's Java client imports one path and Confluent's other
  // clients import the other.
  ['confluent/type/decimal.proto', DECIMAL],
  ['confluent/types/decimal.proto', DECIMAL],
  [
    'confluent/meta.proto',
    `package confluent; import "google/protobuf/descriptor.proto";
    ${message('Meta', 'string doc', 'map<string, string> params', 'repeated string tags')}
    extend google.protobuf.FileOptions { Meta file_meta = 1088; }
    extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
    extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
    extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
    extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
  ],
])

/**
 * Returns the built-in `.proto` file with this import path, either as text or, for Google's well-known files, as a
 * descriptor from Protobuf-ES. Returns undefined if no such file is built in.
 */
export function builtInFile(path: string): string | DescFile | undefined {
  if (TEXTS.has(path)) return `syntax = "proto3"; ${TEXTS.get(path)}`
  const name = /^google\/protobuf\/([a-z_/]+)\.proto$/.exec(path)?.[1]?.replaceAll('/', '_')
  const file = (pb() as unknown as Record<string, DescFile | undefined>)[`file_google_protobuf_${name}`]
  return file?.proto.name === path ? file : undefined
}
