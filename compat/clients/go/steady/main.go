// A producer of franz-go at its defaults; see compat/features/producers/full-restarts.js.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	partitions, _ := strconv.Atoi(os.Args[3])
	ageMs, _ := strconv.Atoi(os.Args[4])
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		panic(err)
	}
	input, end := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		end()
	}()
	sent := 0
	for ; input.Err() == nil; sent++ {
		isReported, sentAt := sent%500 == 0, time.Now()
		record := &kgo.Record{Topic: os.Args[2], Partition: int32(sent % partitions), Value: []byte(strconv.Itoa(sent))}
		record.Timestamp = sentAt.Add(-time.Duration(ageMs) * time.Millisecond)
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) {
			if err != nil {
				fmt.Println("failed:", err)
			} else if isReported && time.Since(sentAt) < 500*time.Millisecond {
				fmt.Println("acknowledged")
			}
		})
		time.Sleep(time.Millisecond)
	}
	if err := client.Flush(context.Background()); err != nil {
		fmt.Println("failed:", err)
	}
	fmt.Println("sent", sent)
}
