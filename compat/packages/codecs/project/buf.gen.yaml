version: v2
inputs:
  - proto_file: proto/order.proto
plugins:
  - local: protoc-gen-es
    out: gen
    opt: [target=ts, import_extension=js]
  - local: protoc-gen-ts_proto
    out: gen
    opt: [importSuffix=.js]
