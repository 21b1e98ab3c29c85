package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// endOfTopic begins the values that mark the end of a topic for a reader.
const endOfTopic = "end-of-topic"

type header struct {
	Key   string
	Value []byte
}

type message struct {
	key, value []byte
	headers    []header
}

var (
	// Ordered by their number in the attributes of a record batch.
	codecNames = []string{"none", "gzip", "snappy", "lz4", "zstd"}
	// Retention would remove records that are older than a week while a scenario reads them.
	timestamp = time.Now().Add(-time.Hour).Truncate(time.Millisecond)
	// Each client writes and reads these messages with each codec.
	messages = []message{
		{[]byte("key"), make([]byte, 1000), []header{{"colour", []byte("blue")}, {"colour", []byte("red")}}},
		{[]byte("tombstone"), nil, nil},
		{nil, []byte("no key"), nil},
		{[]byte{}, []byte{}, []header{{"empty", []byte{}}}},
	}
)

// equalCodec checks the first batch on disk, because a client may do without compression and give no warning.
func equalCodec(topic, codec string) {
	if directory := os.Getenv("DATA_DIR"); directory != "" {
		batch := get(os.ReadFile(filepath.Join(directory, topic+"-0", fmt.Sprintf("%020d.log", 0))))
		equal("codec", int(batch[22]&7), slices.Index(codecNames, codec))
	}
}
