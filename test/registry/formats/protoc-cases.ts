const proto3 = (body: string) => `syntax = "proto3"; ${body}`
const proto2 = (body: string) => `syntax = "proto2"; ${body}`
const EXTENSIBLE = 'message A { extensions 1 to 9; }'

/**
 * Test cases: a Protobuf schema and the error expected from the registry, or `none` for a valid schema. The tests in
 * compat/features/schemas check that protoc agrees.
 */
export const PROTOC_CASES: readonly (readonly [text: string, objection: string])[] = [
  [proto3('message A {\nrepeated string a = 1 [packed = true]; }'), 'line 2: A.a: only a repeated field of numbers'],
  [proto3('message A { int32 a = 1 [packed = true]; }'), 'can be packed'],
  [proto3('message A { repeated int32 a = 1 [packed = true]; repeated string b = 2 [packed = false]; }'), 'none'],
  [proto3('message A { string foo_bar = 1; string fooBar = 2; }'), 'foo_bar has the JSON name fooBar too'],
  [proto3('message A { string a = 1 [json_name = "b"]; string b = 2; }'), 'a has the JSON name b too'],
  [proto2('message A { optional string foo_bar = 1; optional string fooBar = 2; }'), 'none'],
  [proto3('message A { reserved 1 to 5; reserved 3; }'), 'the number 3 is in two ranges'],
  [proto3('message A { reserved 1 to 5, 6; }'), 'none'],
  [proto2('message A { reserved 5; extensions 1 to 5; }'), 'the number 5 is in two ranges'],
  [proto3('enum A { U = 0; reserved 1 to 5, 5; }'), 'the number 5 is in two ranges'],
  [proto3('message A { reserved "a", "a"; }'), 'the name a is reserved twice'],
  [proto3('enum A { option allow_alias = true; U = 0; V = 1; }'), 'no two constants have the same number'],
  [proto3('enum A { A_FOO = 0; FOO = 1; }'), 'the same name as A_FOO'],
  [proto3('enum A { option allow_alias = true; A_FOO = 0; FOO = 0; }'), 'none'],
  [proto3('enum A { FOO_BAR = 0; FOOBAR = 1; A_ = 2; }'), 'none'],
  [proto3('message A { int32 a = 1 [lazy = true]; }'), 'can be lazy'],
  [proto3('message A { int32 a = 1 [jstype = JS_STRING]; }'), 'can have a jstype'],
  [proto3('import "google/protobuf/descriptor.proto"; message A { google.protobuf.Edition a = 1; }'), 'closed enum'],
  [proto2('enum E { X = 1; } message A { map<string, E> a = 1; }'), 'must have 0 as its first constant'],
  [proto2(`${EXTENSIBLE} extend A { required int32 a = 1; }`), 'cannot be required'],
  [proto2(`${EXTENSIBLE} extend A { optional int32 a = 1 [json_name = "b"]; }`), 'cannot have a json_name'],
  [proto2(`${EXTENSIBLE} extend A { optional int32 a = 1; optional int32 b = 1; }`), 'a has the number 1 too'],
]
