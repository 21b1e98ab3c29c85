// A share consumer with franz-go; see ../workers.js.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...),
		kgo.ShareGroup(os.Args[2]),
		kgo.ConsumeTopics("jobs"),
		kgo.MetadataMinAge(200*time.Millisecond),
		kgo.FetchMaxWait(500*time.Millisecond),
	)
	if err != nil {
		panic(err)
	}
	input := bufio.NewScanner(os.Stdin)
	statuses := map[string]kgo.AckStatus{"accept": kgo.AckAccept, "hold": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}
	for {
		client.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) {
			count := int(record.DeliveryCount())
			fmt.Println(string(record.Value), count, record.Offset)
			actions := strings.Split(string(record.Value), ",")
			action := actions[min(count, len(actions)-1)]
			if action == "hold" {
				input.Scan()
			}
			record.Ack(statuses[action])
		})
		client.FlushAcks(context.Background())
	}
}
