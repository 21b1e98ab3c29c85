// The registry client that uses franz-go and its package sr. scenarios.js describes its arguments and output.
package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type order = map[string]any

var (
	ctx      = context.Background()
	registry = must(sr.NewClient(sr.URLs(os.Getenv("SCHEMA_REGISTRY_URL"))))
	header   sr.ConfluentHeader
	plan     struct {
		Formats []struct {
			Type                 sr.SchemaType
			Extension, Reference string
		}
		Orders []order
	}
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// fetch returns a schema, and the texts of its references. Protobuf comes as descriptors.
func fetch(id int) (sr.Schema, []string) {
	serialized := sr.WithParams(ctx, sr.Format("serialized"))
	schema := must(registry.SchemaByID(serialized, id))
	var referenced []string
	for _, reference := range schema.References {
		referenced = append(referenced, must(registry.SchemaByVersion(serialized, reference.Subject, reference.Version)).Schema.Schema)
	}
	return schema, referenced
}

func avroSchema(schema sr.Schema, referenced []string) avro.Schema {
	cache := &avro.SchemaCache{}
	for _, text := range referenced {
		must(avro.ParseWithCache(text, "", cache))
	}
	return must(avro.ParseWithCache(schema.Schema, "", cache))
}

func protobufMessage(schema sr.Schema, referenced []string, index int) *dynamicpb.Message {
	set := &descriptorpb.FileDescriptorSet{}
	add := func(name, text string) {
		file := &descriptorpb.FileDescriptorProto{}
		check(proto.Unmarshal(must(base64.StdEncoding.DecodeString(text)), file))
		file.Name = &name
		set.File = append(set.File, file)
	}
	for at, text := range referenced {
		add(schema.References[at].Name, text)
	}
	add("order.proto", schema.Schema)
	return dynamicpb.NewMessage(must(must(protodesc.NewFiles(set)).FindFileByPath("order.proto")).Messages().Get(index))
}

func encode(id int, value order) []byte {
	schema, referenced := fetch(id)
	payload := must(json.Marshal(value))
	var index []int
	switch schema.Type {
	case sr.TypeAvro:
		payload = must(avro.Marshal(avroSchema(schema, referenced), value))
	case sr.TypeProtobuf:
		index = []int{0}
		message := protobufMessage(schema, referenced, 0)
		check(protojson.Unmarshal(payload, message))
		payload = must(proto.Marshal(message))
	}
	return append(must(header.AppendEncode(nil, id, index)), payload...)
}

func decode(bytes []byte) (value order) {
	id, payload, err := header.DecodeID(bytes)
	check(err)
	schema, referenced := fetch(id)
	switch schema.Type {
	case sr.TypeAvro:
		check(avro.Unmarshal(avroSchema(schema, referenced), payload, &value))
		return value
	case sr.TypeProtobuf:
		index, rest, err := header.DecodeIndex(payload, 1)
		check(err)
		message := protobufMessage(schema, referenced, index[0])
		check(proto.Unmarshal(rest, message))
		payload = must(protojson.Marshal(message))
	}
	check(json.Unmarshal(payload, &value))
	return value
}

func write(kafka *kgo.Client, prefix string) map[string]int {
	refusals := map[string]int{}
	for _, format := range plan.Formats {
		topic := prefix + "-" + format.Type.String()
		register := func(subject, file string, references ...sr.SchemaReference) (sr.SubjectSchema, error) {
			text := string(must(os.ReadFile("schemas/" + file + "." + format.Extension)))
			return registry.CreateSchema(ctx, topic+subject, sr.Schema{Schema: text, Type: format.Type, References: references})
		}
		customer := must(register("-customer", "customer"))
		reference := sr.SchemaReference{Name: format.Reference, Subject: customer.Subject, Version: customer.Version}
		for at, value := range plan.Orders {
			id := must(register("-value", fmt.Sprint("order-", at+1), reference)).ID
			check(kafka.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: encode(id, value)}).FirstErr())
		}
		_, err := register("-value", "order-3", reference)
		if refusal, is := errors.AsType[*sr.ResponseError](err); is {
			refusals[topic] = refusal.StatusCode
		}
	}
	return refusals
}

func read(kafka *kgo.Client, topics []string) map[string][]order {
	kafka.AddConsumeTopics(topics...)
	values := map[string][]order{}
	for left := len(topics) * len(plan.Orders); left > 0; {
		for _, record := range kafka.PollFetches(ctx).Records() {
			values[record.Topic] = append(values[record.Topic], decode(record.Value))
			left--
		}
	}
	return values
}

func main() {
	check(json.Unmarshal(must(os.ReadFile("plan.json")), &plan))
	kafka := must(kgo.NewClient(kgo.SeedBrokers(os.Getenv("BOOTSTRAP_SERVERS")), kgo.AllowAutoTopicCreation()))
	defer kafka.Close()
	if os.Args[1] == "write" {
		check(json.NewEncoder(os.Stdout).Encode(write(kafka, os.Args[2])))
	} else {
		check(json.NewEncoder(os.Stdout).Encode(read(kafka, os.Args[2:])))
	}
}
