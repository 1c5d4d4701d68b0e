"""A hook service whose answers the client chooses; hook_service.py starts it. It prints each request as a line of JSON.

The instruction is the user name of a login, the second level of a topic, or the client identifier of an event. Besides those of
each method, all methods know: empty, garbage, error, unavailable, and hold-NAME, which waits until the file release-NAME exists.
"""

import argparse
import json
import os
import pathlib
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
from google.protobuf.json_format import MessageToDict

import hook_pb2 as pb

Login, Outcome = pb.AuthenticateResponse, pb.Outcome


def record(method, request):
    os.write(1, json.dumps([method, MessageToDict(request, preserving_proto_field_name=True)]).encode() + b"\n")


def misbehave(instructions, context):
    """Returns the bytes of a broken response, or None."""
    for instruction in instructions:
        while instruction.startswith("hold-") and context.is_active() and not os.path.exists("release-" + instruction[5:]):
            time.sleep(0.01)
        if instruction == "error":
            context.abort(grpc.StatusCode.INTERNAL, "scripted\x1b[2J " + "é" * 300)
        if instruction == "unavailable":
            context.abort(grpc.StatusCode.UNAVAILABLE, "the database is down")
        if instruction in ("empty", "garbage"):
            return b"" if instruction == "empty" else b"\x0a\x07\x08\x02\x12\x03\x0a\x01\xff\xff"
    return None


def get_instruction(topic):
    return (topic.split("/") + [""])[1]


def authenticate(request, context):
    record("Authenticate", request)
    user = request.client.user_name
    broken = misbehave([user], context)
    return broken if broken is not None else {
        "deny": Login(verdict=Login.DENY),
        "next": Login(verdict=Login.NEXT),
        "unknown": Login(verdict=77),
        "expired": Login(verdict=Login.ALLOW, valid_for_seconds=0),
        "brief": Login(verdict=Login.ALLOW, valid_for_seconds=1),
        "cached": Login(verdict=Login.ALLOW, cache_for_seconds=600),
        "member": Login(verdict=Login.ALLOW, cache_for_seconds=600, tenant=request.password.decode(errors="replace")),
        "bad-rule": Login(verdict=Login.ALLOW, acl=pb.Acl(rules=[pb.Rule(filter="#")])),
        "no-rights": Login(verdict=Login.ALLOW, acl=pb.Acl()),
        "tenant": Login(verdict=Login.ALLOW, user_name="renamed", attributes={"tenant": "blue"},
                        acl=pb.Acl(rules=[pb.Rule(access=pb.Rule.READ_WRITE, filter="+/+/%u")])),
    }.get(user, Login(verdict=Login.ALLOW)).SerializeToString()


def authorize(request, context):
    record("Authorize", request)
    checks = [[get_instruction(topic.topic) for topic in check.topics] for check in request.checks]
    broken = misbehave([word for words in checks for word in words], context)
    decisions = [pb.Decision(allow=[word != "deny" for word in words if word != "skip"]) for words in checks]
    return broken if broken is not None else pb.AuthorizeResponse(decisions=decisions).SerializeToString()


def decide(message):
    instruction = get_instruction(message.topic)
    if instruction == "upper":
        message.payload = message.payload.upper()
        message.qos = 0
    elif instruction == "move":
        message.topic = message.payload.decode()
    elif instruction == "long-property":
        message.content_type = "x" * 65536
    elif instruction == "refuse":
        return [Outcome(action=Outcome.REFUSE, reason_code=int(message.payload))]
    else:
        return {"drop": [Outcome(action=Outcome.DROP)], "unset": [Outcome()], "unknown": [Outcome(action=77)],
                "twice": [Outcome(action=Outcome.PASS)] * 2, "no-message": [Outcome(action=Outcome.REPLACE)],
                "pass-message": [Outcome(action=Outcome.PASS, message=message)]}.get(instruction, [Outcome(action=Outcome.PASS)])
    return [Outcome(action=Outcome.REPLACE, message=message)]


def intercept(request, context):
    record("Intercept", request)
    messages = [publish.message for publish in request.publishes]
    broken = misbehave([get_instruction(message.topic) for message in messages], context)
    outcomes = [outcome for message in messages for outcome in decide(message)]
    return broken if broken is not None else pb.InterceptResponse(outcomes=outcomes).SerializeToString()


def observe(requests, context):
    for request in requests:
        record("Observe", request)
        clients = [event.client.client_id for event in request.events]
        yield misbehave(clients, context) or b""
        if "end-stream" in clients:
            return


PASSED = pb.InterceptResponse(outcomes=[Outcome(action=Outcome.PASS)]).SerializeToString()


def pass_all(request, _):
    return PASSED * len(request.publishes)  # concatenation merges repeated fields


def replace_all(request, _):
    response = pb.InterceptResponse()
    for publish in request.publishes:
        response.outcomes.add(action=Outcome.REPLACE, message=publish.message)
    return response.SerializeToString()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("address")
    parser.add_argument("--only", choices=("pass", "replace"),
                        help="implement only Intercept: pass every message, or replace it with itself, and print nothing")
    parser.add_argument("--tls", nargs="+", type=lambda path: pathlib.Path(path).read_bytes(), help="CERT KEY [CLIENT_CA]")
    options = parser.parse_args()
    unary = grpc.unary_unary_rpc_method_handler
    methods = {"Intercept": unary({"pass": pass_all, "replace": replace_all, None: intercept}[options.only],
                                  pb.InterceptRequest.FromString)}
    if not options.only:
        methods.update(Authenticate=unary(authenticate, pb.AuthenticateRequest.FromString),
                       Authorize=unary(authorize, pb.AuthorizeRequest.FromString),
                       Observe=grpc.stream_stream_rpc_method_handler(observe, pb.ObserveRequest.FromString))
    server = grpc.server(ThreadPoolExecutor(32), [grpc.method_handlers_generic_handler("ternmq.hook.v1.Hook", methods)],
                         options=[("grpc.max_receive_message_length", -1)])
    if options.tls:
        cert, key, client_ca = (options.tls + [None])[:3]
        server.add_secure_port(options.address, grpc.ssl_server_credentials([(key, cert)], client_ca, client_ca is not None))
    else:
        server.add_insecure_port(options.address)
    server.start()
    pathlib.Path("ready").touch()
    server.wait_for_termination()


if __name__ == "__main__":
    main()
