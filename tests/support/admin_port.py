"""Requests to the admin API of a BrokerProcess."""

import http.client
import json
import urllib.parse

from support.broker_process import SLOWNESS


def part(text):
    """A client identifier or topic as a segment of a path."""
    return urllib.parse.quote(text, safe="")


def ask(broker, verb, path, body=None, headers=None, token=None):
    """(status, answer as JSON, headers); `body` is sent as JSON unless it is bytes."""
    connection = http.client.HTTPConnection("127.0.0.1", broker.admin_port, timeout=30 * SLOWNESS)
    sent = {"Content-Type": "application/json", **(headers or {})}
    if token:
        sent["Authorization"] = f"Bearer {token}"
    data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    try:
        connection.request(verb, getattr(broker, "path_prefix", "") + "/api/v1" + path, data, sent)
        answer = connection.getresponse()
        text = answer.read().decode()
        return answer.status, json.loads(text) if text else None, dict(answer.getheaders())
    finally:
        connection.close()
