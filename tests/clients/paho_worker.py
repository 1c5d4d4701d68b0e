"""A Paho subscriber with default settings that knows nothing of work queues, for streams_test.py.

Usage: paho_worker.py PORT SUBSCRIPTION work|stall

Prints each payload. With `stall`, its handler never returns, so Paho acknowledges nothing.
"""

import signal
import sys

import paho.mqtt.client as mqtt

port, subscription, mode = sys.argv[1:]


def on_message(client, userdata, message):
    print(message.payload.decode(), flush=True)
    if mode == "stall":
        signal.pause()


client = mqtt.Client()
client.on_connect = lambda *_: client.subscribe(subscription, qos=1)
client.on_subscribe = lambda *_: print("subscribed", file=sys.stderr, flush=True)
client.on_message = on_message
client.connect("127.0.0.1", int(port))
client.loop_forever()
