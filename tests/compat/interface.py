"""Lists the names that programs rely on, one per line, as the programs and the chart describe themselves."""

import json
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "source"))

from reference_test import live_metrics  # noqa: E402
from support.broker_process import BrokerProcess, parse_metrics  # noqa: E402


def read_output(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def list_config_keys(ternmq):
    return [f"config {key}" for key in re.findall(r"^\| `(\S+)` \|", read_output(ternmq, "--help-config"), re.MULTILINE)]


def list_flags(program, *subcommands):
    command = " ".join([pathlib.Path(program).name, *subcommands])
    text = read_output(program, *subcommands, "--help")
    yield f"command {command}"
    for flags in re.findall(r"^  (-[\w,-]+)", text, re.MULTILINE):
        yield from (f"flag {command} {flag}" for flag in flags.split(","))
    yield from (f"environment {command} {name}" for name in re.findall(r"(?:\(Env:|Environment: )(\w+)", text))
    for section in re.findall(r"^Subcommands:\n((?:.+\n)+)", text, re.MULTILINE):
        for name in re.findall(r"^  (\w[\w-]*)", section, re.MULTILINE):
            yield from list_flags(program, *subcommands, name)


def list_fields(schema, document, path=""):
    """Yields "PATH TYPE" and "PATH = VALUE" for all that a JSON schema describes. Names of schemas do not appear."""
    if "$ref" in schema:
        keys, schema = schema["$ref"].split("/")[1:], document
        for key in keys:
            schema = schema[key]
    if path:
        types = schema.get("type", "any")
        yield from (f"{path} {name}" for name in (types if isinstance(types, list) else [types]))
        for choice in (schema, *schema.get("anyOf", [])):
            yield from (f"{path} = {json.dumps(value)}" for value in choice.get("enum", []))
    for name, child in schema.get("properties", {}).items():
        yield from list_fields(child, document, f"{path}.{name}".lstrip("."))
    if "items" in schema:
        yield from list_fields(schema["items"], document, f"{path}[]")


def list_operation(route, operation, document):
    yield f"route {route}"
    yield from (f"parameter {route} {each['name']}" for each in operation.get("parameters", []) if each["in"] == "query")
    for kind, body in (("request", operation.get("requestBody")), ("response", operation["responses"]["200"])):
        if body and "application/json" in body["content"]:
            schema = body["content"]["application/json"]["schema"]
            yield from (f"{kind} {route} {field}" for field in list_fields(schema, document))
    problem = operation["responses"]["default"]["content"]["application/json"]["schema"]
    yield from (f"error {field}" for field in list_fields(problem, document))


def list_routes_and_log_fields(ternmq):
    with BrokerProcess(program=ternmq, settings={"log.format": "json"}) as broker:
        answers = {path: broker.get(path) for path in ("/", "/metrics", "/livez", "/readyz", "/api/v1/openapi.json")}
        log_line = broker.await_lines(f"127.0.0.1:{broker.port}")[0]
    names = [f"route GET {path}" for path, (status, _) in answers.items() if status == 200]
    names += [f"response GET {path} {field}" for path in ("/livez", "/readyz") for field in json.loads(answers[path][1])]
    names += [f"log {field}" for field in json.loads(log_line)]
    document = json.loads(answers["/api/v1/openapi.json"][1])
    for path, operations in document["paths"].items():
        for verb, operation in operations.items():
            names += list_operation(f"{verb.upper()} {document['servers'][0]['url']}{path}", operation, document)
    return names


def list_metrics(ternmq):
    text = live_metrics(ternmq)
    yield from (f"metric {name} {kind}" for name, kind in re.findall(r"^# TYPE (\S+) (\S+)", text, re.MULTILINE))
    for name, labels, _ in parse_metrics(text):
        yield from (f"label {name} {label}" for label in labels)


def list_chart(source):
    chart = source / "helm/ternmq"
    schema = json.loads((chart / "values.schema.json").read_text())
    yield from (f"chart {field}" for field in list_fields(schema, schema))
    yield from (f"alert {name}" for name in re.findall(r"- alert: (\w+)", (chart / "rules/alerts.rules.yml").read_text()))


def list_interface(ternmq, ternctl, source):
    """`source`: the source tree of the two programs."""
    return sorted({*list_config_keys(ternmq), *list_flags(ternmq), *list_flags(ternctl), *list_routes_and_log_fields(ternmq),
                   *list_metrics(ternmq), *list_chart(source)})
