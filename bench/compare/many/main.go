// Runs one kind of work with many clients of franz-go. It prints "ready" when all clients work, and after the given
// time the number of operations since then.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	brokers    = flag.String("brokers", "", "bootstrap servers")
	topic      = flag.String("topic", "", "an existing topic")
	partitions = flag.Int("partitions", 1, "its partitions")
	name       = flag.String("name", "", "a new prefix for groups and transactional ids")
	seconds    = flag.Float64("seconds", 5, "the time to measure")

	ctx        = context.Background()
	operations atomic.Int64
	isOver     atomic.Bool
	starting   sync.WaitGroup
	working    sync.WaitGroup
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(strings.Split(*brokers, ",")...),
		kgo.DefaultProduceTopic(*topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(0),
	}, options...)...)
	must(err)
	return client
}

// repeat runs step until the end, and then closes the client. Each step returns the number of its operations.
func repeat(client *kgo.Client, step func(turn int) int) {
	starting.Add(1)
	working.Go(func() {
		step(0)
		starting.Done()
		for turn := 1; !isOver.Load(); turn++ {
			operations.Add(int64(step(turn)))
		}
		if client != nil {
			client.Close()
		}
	})
}

func main() {
	flag.Parse()
	start, isKnown := kinds[flag.Arg(0)]
	if !isKnown {
		log.Fatalf("there is no work %q", flag.Arg(0))
	}
	measured := time.Duration(*seconds * float64(time.Second))
	time.AfterFunc(measured+2*time.Minute, func() { log.Fatalf("the clients of %s are stuck", *brokers) })
	start()
	starting.Wait()
	time.Sleep(time.Second)
	operations.Store(0)
	fmt.Println("ready")
	time.Sleep(measured)
	fmt.Println(operations.Load())
	isOver.Store(true)
	working.Wait()
}
