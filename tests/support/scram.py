"""The client's side of SCRAM-SHA-256 (RFC 5802, RFC 7677), for tests."""

import base64
import hashlib
import hmac

from support.seed import RANDOM


class Client:
    """first() -> server's answer -> final(answer) -> check(server's last word)."""

    def __init__(self, name, password):
        self.password = password
        self.bare = f"n={name.replace('=', '=3D').replace(',', '=2C')},r={base64.b64encode(RANDOM.randbytes(12)).decode()}"
        self.server_signature = None

    def first(self):
        return ("n,," + self.bare).encode()

    def final(self, server_first):
        fields = dict(part.split("=", 1) for part in server_first.decode().split(","))
        if not fields["r"].startswith(self.bare.rpartition("r=")[2]):
            raise AssertionError("the server's nonce does not begin with the client's")
        salted = hashlib.pbkdf2_hmac("sha256", self.password.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
        without_proof = f"c=biws,r={fields['r']}"
        message = f"{self.bare},{server_first.decode()},{without_proof}".encode()
        client_key = hmac.digest(salted, b"Client Key", "sha256")
        signature = hmac.digest(hashlib.sha256(client_key).digest(), message, "sha256")
        proof = bytes(a ^ b for a, b in zip(client_key, signature))
        self.server_signature = hmac.digest(hmac.digest(salted, b"Server Key", "sha256"), message, "sha256")
        return f"{without_proof},p={base64.b64encode(proof).decode()}".encode()

    def check(self, last):
        """The server knows the keys, too."""
        if last != b"v=" + base64.b64encode(self.server_signature):
            raise AssertionError(f"the server's signature is wrong: {last}")
