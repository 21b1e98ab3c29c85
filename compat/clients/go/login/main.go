// Writes a record with franz-go over TLS and reads it back, for compat/comparisons/security. The only argument is a client as JSON.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	var given struct {
		Server, Ca, Identity, User, Password, Jwt string
		IsToken                                   bool
	}
	check(json.Unmarshal([]byte(os.Args[1]), &given))
	ca, err := os.ReadFile(given.Ca)
	check(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	if given.Identity != "" {
		identity, err := tls.LoadX509KeyPair(given.Identity, given.Identity)
		check(err)
		config.Certificates = []tls.Certificate{identity}
	}
	options := []kgo.Opt{kgo.SeedBrokers(given.Server), kgo.DialTLSConfig(config), kgo.RequestRetries(0)}
	if given.User != "" {
		login := scram.Auth{User: given.User, Pass: given.Password, IsToken: given.IsToken}
		options = append(options, kgo.SASL(login.AsSha256Mechanism()))
	} else if given.Jwt != "" {
		options = append(options, kgo.SASL(oauth.Auth{Token: given.Jwt}.AsMechanism()))
	}
	client, err := kgo.NewClient(options...)
	check(err)
	limited, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	check(client.Ping(limited))
	written, err := client.ProduceSync(limited, &kgo.Record{Topic: "secure", Value: []byte("go")}).First()
	check(err)
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{"secure": {0: kgo.NewOffset().At(written.Offset)}})
	fetched := client.PollRecords(limited, 1)
	check(fetched.Err())
	if value := string(fetched.Records()[0].Value); value != "go" {
		log.Fatalf("read %q", value)
	}
}
