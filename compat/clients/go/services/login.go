// Sarama and kafka-go leave the messages of SCRAM to another package, so they get those of franz-go.
package main

import (
	"context"
	"os"

	"github.com/IBM/sarama"
	kafkasasl "github.com/segmentio/kafka-go/sasl"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

var user = os.Getenv("SCRAM_USER")
var mechanism = scram.Auth{User: user, Pass: user}.AsSha256Mechanism()

type saramaLogin struct {
	session sasl.Session
	isDone  bool
}

func (*saramaLogin) Begin(_, _, _ string) error { return nil }
func (l *saramaLogin) Done() bool               { return l.isDone }
func (l *saramaLogin) Step(challenge string) (_ string, err error) {
	var response []byte
	if l.session == nil {
		l.session, response, err = mechanism.Authenticate(ctx, "")
	} else {
		l.isDone, response, err = l.session.Challenge([]byte(challenge))
	}
	return string(response), err
}

func logInSarama(config *sarama.Config) {
	login := &config.Net.SASL
	login.Enable, login.Mechanism, login.User, login.Password = true, sarama.SASLTypeSCRAMSHA256, user, user
	login.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &saramaLogin{} }
}

type kafkaGoLogin struct{ session sasl.Session }

func (kafkaGoLogin) Name() string { return mechanism.Name() }
func (kafkaGoLogin) Start(ctx context.Context) (kafkasasl.StateMachine, []byte, error) {
	session, first, err := mechanism.Authenticate(ctx, "")
	return kafkaGoLogin{session}, first, err
}
func (l kafkaGoLogin) Next(_ context.Context, challenge []byte) (bool, []byte, error) {
	return l.session.Challenge(challenge)
}
