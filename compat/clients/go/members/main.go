// Members on the clients for Go; see ../../../comparisons/profiles/clients.js.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"
)

const (
	onceWait      = 5 * time.Minute
	watchInterval = 2 * time.Second
)

var ctx = context.Background()

type member struct{ id, protocol, bootstrap, name, mode string }

func (m member) say(event string, text any) { fmt.Println(m.id, event, text) }

func (m member) report(err error) {
	if err != nil {
		m.say("error", err)
	}
}

func (m member) handle(value []byte) {
	m.say("read", string(value))
	if m.mode == "slow" {
		time.Sleep(5 * time.Second)
	}
}

func (m member) commitsItself() bool { return m.mode != "commits" && m.mode != "holds" }

func main() {
	readers := map[string]func(member) error{"franz-go": readWithFranz, "sarama": readWithSarama, "kafka-go": readWithKafkaGo}
	fetchers := map[string]func(member) error{"franz-go": fetchWithFranz, "sarama": fetchWithSarama, "kafka-go": fetchWithKafkaGo}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		library, protocol, _ := strings.Cut(words[1], "/")
		m := member{words[0], protocol, words[2], words[3], words[4]}
		run := readers[library]
		if m.mode == "once" {
			run = fetchers[library]
		}
		go func() {
			m.report(run(m))
			m.say("done", "")
		}()
	}
}
