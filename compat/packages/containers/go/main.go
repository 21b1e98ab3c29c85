// Starts the image with Testcontainers' Kafka module, and runs a client against it: main IMAGE CLIENT
package main

import (
	"context"
	"log"
	"os"
	"os/exec"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
)

func main() {
	if err := run(context.Background(), os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, image, client string) error {
	container, err := kafka.Run(ctx, image, kafka.WithClusterID("test-cluster"))
	if err != nil {
		return err
	}
	defer container.Terminate(ctx)
	brokers, err := container.Brokers(ctx)
	if err != nil {
		return err
	}
	command := exec.Command(client, brokers[0])
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	return command.Run()
}
