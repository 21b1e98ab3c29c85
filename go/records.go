package odradektest

import (
	"encoding"
	"encoding/base64"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// A Header is a header of a record. A record may have several headers with the same key.
type Header struct {
	Key   string
	Value []byte
}

// A Record is a record for Produce. A Value that is nil makes a tombstone.
type Record struct {
	// Key and Value are written as they are, unless the record names a subject.
	Key, Value []byte
	Headers    []Header
	// Timestamp is the broker's time if it is zero.
	Timestamp time.Time
	// Partition is chosen by the key if it is nil, with the topic's partitioner.
	Partition *int
	// With a subject, the key or value must be JSON, and is encoded by the latest schema of that subject.
	KeySubject, ValueSubject string
	// KeyVersion and ValueVersion choose another version of the subject.
	KeyVersion, ValueVersion int
	// KeyMessage and ValueMessage choose the Protobuf message. The default is the first of the schema.
	KeyMessage, ValueMessage string
	// KeyJSON and ValueJSON take the place of Key and Value. They are marshalled as JSON, which the subject or the
	// topic's format encodes. The Key and Value of a DecodedMessage fit here.
	KeyJSON, ValueJSON any
}

// An Offset is the position of a record in a partition, or the offset that a group has committed.
type Offset struct {
	Topic     string
	Partition int
	Offset    int64
}

// A Message is a committed record of a topic.
type Message struct {
	Topic      string
	Partition  int
	Offset     int64
	Timestamp  time.Time
	Key, Value []byte
	Headers    []Header
}

// JSON stores the value in target, as json.Unmarshal does, and fails the test if that is not possible. Where the target
// has the type any, a whole number beyond 2^53 is a json.Number, since a float64 would make different ids equal.
func (m Message) JSON(t testing.TB, target any) {
	t.Helper()
	if strings.TrimSpace(string(m.Value)) == "null" {
		t.Fatalf("odradek: the value of %s-%d at offset %d is the JSON null, which is no tombstone", m.Topic, m.Partition, m.Offset)
	}
	if err := unmarshalExactly(m.Value, target); err != nil {
		t.Fatalf("odradek: the value of %s-%d at offset %d is %.100q: %v", m.Topic, m.Partition, m.Offset, m.Value, err)
	}
}

// A DecodedMessage has the key and the value as JSON, decoded by their formats or schemas. Other text is a JSON
// string, unless it is a value that is JSON itself.
type DecodedMessage struct {
	Topic      string
	Partition  int
	Offset     int64
	Timestamp  time.Time
	Key, Value json.RawMessage
}

// Produce writes records, and returns where they are stored.
func (b *Broker) Produce(t testing.TB, topic string, records ...Record) []Offset {
	t.Helper()
	encoded := make([]fields, len(records))
	for i, record := range records {
		// The encoder of JSON would replace the invalid bytes.
		if (record.KeySubject != "" && !utf8.Valid(record.Key)) || (record.ValueSubject != "" && !utf8.Valid(record.Value)) {
			t.Fatalf("odradek: produce, record %d: a subject encodes JSON, but the data is not UTF-8", i+1)
		}
		encoded[i] = record.fields()
		if err := errors.Join(encoded[i].setJSON("key", record.KeyJSON), encoded[i].setJSON("value", record.ValueJSON)); err != nil {
			t.Fatalf("odradek: produce, record %d: %v", i+1, err)
		}
	}
	written := call[[]Offset](t, b, "POST /topics/{topic}/messages", fields{"topic": topic, "records": encoded})
	for i := range written {
		written[i].Topic = topic
	}
	return written
}

// Latest returns the same broker, which reads what compaction would leave: the newest record of each key in each
// partition, without deleted keys.
func (b *Broker) Latest() *Broker {
	changed := *b
	changed.latest = true
	return &changed
}

// Messages returns the committed records of a topic.
func (b *Broker) Messages(t testing.TB, topic string) []Message {
	t.Helper()
	return b.WaitForMessages(t, topic, 0)
}

// WaitForMessages returns all committed records of a topic when there are at least count.
func (b *Broker) WaitForMessages(t testing.TB, topic string, count int) []Message {
	t.Helper()
	return messagesOf(read[storedRecord](t, b, topic, count, "records"))
}

// WaitForMatches returns the records for which matches is true when there are at least count.
func (b *Broker) WaitForMatches(t testing.TB, topic string, count int, matches func(Message) bool) []Message {
	t.Helper()
	deadline := time.Now().Add(b.timeout)
	matching := func(some []Message) []Message {
		return slices.DeleteFunc(slices.Clone(some), func(message Message) bool { return !matches(message) })
	}
	// If too few records come, the broker can say why.
	all := b.WaitForMessages(t, topic, count)
	selected, last := matching(all), changes{IsWhole: true}
	for {
		mustEnd := len(selected) >= count || time.Now().After(deadline)
		if mustEnd && last.IsWhole {
			break
		}
		if mustEnd {
			// Only a whole read has the order of Messages, and lacks what has been removed or replaced.
			last.Cursor = 0
		} else {
			time.Sleep(50 * time.Millisecond)
		}
		input := fields{"topic": topic, "format": "records", "latest": b.latest, "cursor": last.Cursor}
		last = call[changes](t, b, "GET /topics/{topic}/changes", input.withoutZeros())
		added := messagesOf(last.Records)
		if last.IsWhole {
			all = nil
		}
		all = append(all, added...)
		// The function may compare with a variable that another goroutine has set since.
		if last.IsWhole || len(added) == 0 {
			selected = matching(all)
		} else {
			selected = append(selected, matching(added)...)
		}
	}
	if len(selected) < count {
		t.Fatalf("odradek: %d of the %d records of %s match, and the wait needs %d", len(selected), len(all), topic, count)
	}
	return selected
}

type changes struct {
	Cursor  int
	IsWhole bool
	Records []storedRecord
}

func messagesOf(records []storedRecord) (messages []Message) {
	for _, record := range records {
		messages = append(messages, record.message())
	}
	return messages
}

// WaitForDecodedMessages is like WaitForMessages, but keys and values are decoded.
func (b *Broker) WaitForDecodedMessages(t testing.TB, topic string, count int) []DecodedMessage {
	t.Helper()
	return read[DecodedMessage](t, b, topic, count, "decoded")
}

func read[Result any](t testing.TB, b *Broker, topic string, count int, format string) []Result {
	t.Helper()
	input := fields{"topic": topic, "format": format}
	if count > 0 {
		input["count"] = count
	}
	if b.latest {
		input["latest"] = true
	}
	return call[[]Result](t, b, "GET /topics/{topic}/messages", b.waiting(input))
}

func (r Record) fields() fields {
	headers := make([]fields, len(r.Headers))
	for i, header := range r.Headers {
		headers[i] = fields{"key": header.Key}.withBytes("value", header.Value, "")
	}
	result := fields{"headers": headers}.withBytes("key", r.Key, r.KeySubject).withBytes("value", r.Value, r.ValueSubject)
	for name, value := range (fields{
		"keySubject": r.KeySubject, "keyVersion": r.KeyVersion, "keyMessage": r.KeyMessage,
		"valueSubject": r.ValueSubject, "valueVersion": r.ValueVersion, "valueMessage": r.ValueMessage,
	}) {
		if value != "" && value != 0 {
			result[name] = value
		}
	}
	if r.Partition != nil {
		result["partition"] = *r.Partition
	}
	if !r.Timestamp.IsZero() {
		result["timestamp"] = r.Timestamp.UnixMilli()
	}
	return result
}

// withBytes adds a key or value: as text if a schema is to encode it, and otherwise as base64.
func (f fields) withBytes(name string, value []byte, subject string) fields {
	switch {
	case value == nil:
		f[name] = nil
	case subject != "":
		f[name] = string(value)
	default:
		f[name], f[name+"Encoding"] = value, "base64"
	}
	return f
}

// setJSON sets a key or value to the JSON of data. JSON's null stands for no key or value.
func (f fields) setJSON(name string, data any) error {
	if data == nil {
		return nil
	}
	if f[name] != nil {
		return errors.New("the " + name + " is given both as bytes and as JSON")
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(data); err != nil {
		return err
	}
	if line := strings.TrimSpace(text.String()); line != "null" {
		f[name], f[name+"Encoding"] = line, "json"
		if found := base64sIn(reflect.ValueOf(data)); len(found) > 0 {
			f[name+"Base64s"] = found
		}
	}
	return nil
}

// base64sIn returns the strings that JSON has for the slices of bytes in a value, which Avro and MessagePack write as bytes.
// It does not look into a type that marshals itself, such as json.RawMessage.
func base64sIn(value reflect.Value) (found []string) {
	if !value.IsValid() || value.Type().Implements(marshaler) || value.Type().Implements(textMarshaler) {
		return nil
	}
	switch value.Kind() {
	case reflect.Interface, reflect.Pointer:
		return base64sIn(value.Elem())
	case reflect.Struct:
		for i := 0; i < value.NumField(); i++ {
			if field := value.Type().Field(i); (field.IsExported() || field.Anonymous) && field.Tag.Get("json") != "-" {
				found = append(found, base64sIn(value.Field(i))...)
			}
		}
	case reflect.Map:
		for entries := value.MapRange(); entries.Next(); {
			found = append(found, base64sIn(entries.Value())...)
		}
	case reflect.Slice, reflect.Array:
		if value.Kind() == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8 && value.Len() > 0 {
			return []string{base64.StdEncoding.EncodeToString(value.Bytes())}
		}
		for i := 0; i < value.Len(); i++ {
			found = append(found, base64sIn(value.Index(i))...)
		}
	}
	return found
}

var (
	marshaler     = reflect.TypeFor[json.Marshaler]()
	textMarshaler = reflect.TypeFor[encoding.TextMarshaler]()
)

// A storedRecord is a record or a header in the JSON of `odradek consume --json`.
type storedRecord struct {
	Topic                      string
	Partition                  int
	Offset, Timestamp          int64
	Key, Value                 *string
	KeyEncoding, ValueEncoding string
	Headers                    []storedRecord
}

func (r storedRecord) message() Message {
	var headers []Header
	for _, header := range r.Headers {
		headers = append(headers, Header{*header.Key, bytesOf(header.Value, header.ValueEncoding)})
	}
	key, value := bytesOf(r.Key, r.KeyEncoding), bytesOf(r.Value, r.ValueEncoding)
	return Message{r.Topic, r.Partition, r.Offset, time.UnixMilli(r.Timestamp), key, value, headers}
}

func bytesOf(text *string, encoding string) []byte {
	if text == nil {
		return nil
	}
	if encoding == "" {
		return []byte(*text)
	}
	decoded, _ := base64.StdEncoding.DecodeString(*text)
	return decoded
}
