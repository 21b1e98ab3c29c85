"""Starts the image with Testcontainers' Kafka module, and runs a client against it: main.py IMAGE CLIENT [kraft]"""

import subprocess
import sys

from testcontainers.community.kafka import KafkaContainer

image, client, *mode = sys.argv[1:]
container = KafkaContainer(image)
with container.with_kraft() if mode else container as kafka:
    subprocess.run([client, kafka.get_bootstrap_server()], check=True)
