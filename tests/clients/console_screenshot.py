#!/usr/bin/python3
"""Retakes the manual's screenshot of the console, on three nodes of the release build under a light load.

Run it on an idle machine, because the picture shows the latency. The Debian package fonts-inter gives the console its
preferred font, and pngquant makes the file smaller.
"""

import argparse
import contextlib
import json
import math
import os
import random
import shutil
import subprocess
import time

from browser_driver import Browser
from harness import wait_for
from raw_client import PUBACK, RawClient
from support.cluster import Cluster, are_leaders_spread

PICTURE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "deploy", "docs", "console.png")
DURABLE = {"session_expiry_interval": 3600}
SENSORS = 120
ARCHIVE_EVERY_S = 45


def acknowledge_messages(client):
    for message in client.ping():
        if message.qos:
            client.ack(PUBACK, message.packet_id)


def run_load(nodes, duration_s):
    """Sensors join and publish. A dashboard and a shared group read at once, and an archive reads in batches."""
    chance = random.Random(1)

    def connect(number, name, **options):
        return RawClient(nodes[number % len(nodes)].port, client_id=name, keepalive=0, **options)

    readers = [connect(number, f"reader-{number}") for number in range(3)]
    readers[0].subscribe("plant/#")
    for reader in readers[1:]:
        reader.subscribe("$share/workers/plant/+/temperature", qos=1)
    archive = connect(0, "archive", props=DURABLE)
    archive.subscribe("plant/+/power", qos=1)
    sensors = []
    start = archived = time.monotonic()
    while (elapsed := time.monotonic() - start) < duration_s:
        if len(sensors) < SENSORS * min(1, 0.5 + elapsed / duration_s * 0.7):
            number = len(sensors)
            sensors.append(connect(number, f"sensor-{number}", props=DURABLE if number % 2 else None))
            sensors[-1].subscribe(f"command/{number}", qos=1)
            sensors[-1].publish_acked(f"plant/{number}/status", "online", retain=True)
        number = chance.randrange(len(sensors))
        kind = "power" if chance.random() < 0.08 else "temperature"
        sensors[number].publish_acked(f"plant/{number}/{kind}", json.dumps({"value": round(chance.gauss(21, 2), 1)}))
        for reader in readers:
            acknowledge_messages(reader)
        if time.monotonic() - archived > ARCHIVE_EVERY_S:
            for _ in range(50):
                acknowledge_messages(archive)
            archived = time.monotonic()
        time.sleep((1 + 0.2 * math.sin(elapsed / 9)) / len(sensors))
    return [*readers, archive, *sensors]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=240, help="duration of the load (default: 240)")
    parser.add_argument("--output", default=os.path.normpath(PICTURE), help="default: deploy/docs/console.png")
    options = parser.parse_args()
    with Browser() as browser, Cluster(3) as nodes, contextlib.ExitStack() as clients:
        wait_for(lambda: are_leaders_spread(nodes), "the leaders are spread", 60, 0.5)
        browser.call("emulate", 1360, 870, "light")
        browser.call("open", f"http://127.0.0.1:{nodes[0].admin_port}/")
        browser.wait_for_text("#health", "3 of 3 ready")
        for client in run_load(nodes, options.seconds):
            clients.enter_context(client)
        # The navigation is only as high as the window.
        browser.call("emulate", 1360, browser.evaluate("document.documentElement.scrollHeight"), "light")
        browser.call("screenshot", options.output, False)
    if shutil.which("pngquant"):
        subprocess.run(["pngquant", "--force", "--strip", "--output", options.output, options.output], check=True)
    print(options.output)


if __name__ == "__main__":
    main()
