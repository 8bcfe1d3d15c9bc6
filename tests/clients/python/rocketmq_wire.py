# Braid, Apache-2.0.
"""RocketMQ's frames over a plain socket."""

import base64
import hmac
import json
import struct

from tls_case import receive

SEND, PULL, QUERY_OFFSET, UPDATE_OFFSET, SEND_BACK, LOCK, UNLOCK, ROUTE = 310, 11, 14, 15, 36, 41, 42, 105
PUT_GROUP, GROUP_CONFIG = 200, 352
KEY = "a secret key of some length"


def frame(code, body=b"", flag=0, **fields):
    header = json.dumps(
        {"code": code, "opaque": 7, "flag": flag, "extFields": {name: str(it) for name, it in fields.items()}}
    ).encode()
    return struct.pack(">II", 4 + len(header) + len(body), len(header)) + header + body


def signed(code, body=b"", **fields):
    fields["AccessKey"] = "ada"
    content = "".join(str(fields[name]) for name in sorted(fields)).encode() + body
    return frame(code, body, Signature=base64.b64encode(hmac.digest(KEY.encode(), content, "sha1")).decode(), **fields)


def answer(connection):
    whole = receive(connection, int.from_bytes(receive(connection, 4), "big"))
    end = 4 + int.from_bytes(whole[:4], "big")
    return json.loads(whole[4:end]) | {"body": whole[end:]}


def ask(connection, request):
    connection.sendall(request)
    return answer(connection)
