#!/usr/bin/python3
"""Authenticates MQTT clients against VerneMQ's table vmq_auth_acl, and returns their access rules.

Usage: plugin.py [ADDRESS]

The database is named by libpq's variables: PGHOST, PGDATABASE, PGUSER, PGPASSWORD and so on.
"""

# gRPC and the generated modules have no type annotations.
# mypy: disable-error-code="import", allow-subclassing-any

import hmac
import logging
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import bcrypt
import grpc
import psycopg

import hook_pb2 as pb
import hook_pb2_grpc

# The mountpoint is the tenant that the listener or the client certificate names, or empty.
# As in VerneMQ, the first row whose password fits decides: this client's, then the one for any client.
QUERY = """
    SELECT password, publish_acl, subscribe_acl FROM vmq_auth_acl
    WHERE mountpoint = %s AND username = %s AND client_id IN (%s, '*') AND password IS NOT NULL
    ORDER BY client_id = '*'
"""
# Keys of a rule that the broker cannot enforce, with the value that restricts nothing.
NEUTRAL = {"max_qos": 2, "allowed_retain": True, "modifiers": {}}
# Checked for unknown users, so that a denial takes about as long as for a known one.
DECOY_HASH = bcrypt.hashpw(b"decoy", bcrypt.gensalt(10))


def convert_rules(acl: Any, access: int, tenant: str) -> list[Any]:
    """Raises ValueError for a list that cannot be enforced as it is written."""
    if acl is None or acl == {}:
        return []
    if not isinstance(acl, list):
        raise ValueError("an ACL is not a JSON list")
    rules = []
    for rule in acl:
        if not isinstance(rule, dict) or not isinstance(rule.get("pattern"), str):
            raise ValueError("a rule has no pattern")
        for key, value in rule.items():
            if key != "pattern" and value is not None and value != NEUTRAL.get(key):
                raise ValueError(f"{key} in a rule is not supported")
        # The broker substitutes %u and %c itself, so that a name cannot bring in wildcards. A tenant's name has none.
        rules.append(pb.Rule(access=access, filter=rule["pattern"].replace("%m", tenant)))
    return rules


def check_password(database: Any, password: bytes, password_hash: str) -> bool:
    """bcrypt is checked here. Other crypt() hashes need pgcrypto, so the database sees the password."""
    try:
        if password_hash.startswith("$2"):
            return bool(bcrypt.checkpw(password, password_hash.encode()))
        row = database.execute("SELECT crypt(%s, %s)", (password.decode(), password_hash)).fetchone()
        return hmac.compare_digest(row[0].encode(), password_hash.encode())
    except UnicodeDecodeError:
        return False
    except (ValueError, psycopg.DataError, psycopg.ProgrammingError, psycopg.errors.ExternalRoutineInvocationException) as error:
        logging.error("skipped a row whose password hash is invalid or needs pgcrypto: %s", type(error).__name__)
        return False


class Hook(hook_pb2_grpc.HookServicer):
    def Authenticate(self, request: Any, context: Any) -> Any:
        client = request.client
        denial = pb.AuthenticateResponse(verdict=pb.AuthenticateResponse.DENY)
        if not client.user_name or not request.HasField("password") or b"\0" in request.password:
            return denial
        try:
            # One connection per login needs no recovery after a restart of the database.
            with psycopg.connect(connect_timeout=2, autocommit=True, client_encoding="utf8") as database:
                rows = database.execute(QUERY, (client.tenant, client.user_name, client.client_id)).fetchall()
                row = next((row for row in rows if check_password(database, request.password, row[0])), None)
        except psycopg.Error as error:
            logging.error("database query failed: %s", error)
            context.abort(grpc.StatusCode.UNAVAILABLE, "the database query failed; see the plugin's log")
        if not rows:
            bcrypt.checkpw(request.password, DECOY_HASH)
        if row is None:
            return denial
        _, publish_acl, subscribe_acl = row
        try:
            rules = convert_rules(publish_acl, pb.Rule.WRITE, client.tenant)
            rules += convert_rules(subscribe_acl, pb.Rule.READ, client.tenant)
        except ValueError as error:
            logging.error("denied user %r, whose row cannot be used: %s", client.user_name, error)
            return denial
        return pb.AuthenticateResponse(verdict=pb.AuthenticateResponse.ALLOW, acl=pb.Acl(rules=rules))


def main() -> None:
    address = sys.argv[1] if len(sys.argv) > 1 else "unix:hook.sock"
    server = grpc.server(ThreadPoolExecutor(16))
    hook_pb2_grpc.add_HookServicer_to_server(Hook(), server)
    server.add_insecure_port(address)
    server.start()
    print(f"listening on {address}", flush=True)
    server.wait_for_termination()


if __name__ == "__main__":
    main()
