apiVersion: v2
name: odradek
description: A cluster of Odradek, a Kafka broker with a schema registry and a web console
type: application
version: 0.4.0
appVersion: 0.4.0
