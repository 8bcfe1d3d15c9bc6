# Braid, Apache-2.0.
#
# As much of MongoDB as its sink and that one's tests use, since Debian has none: OP_MSG, documents by _id, unique indexes
# of one field, a journal. The same tests run against MongoDB itself in the long suite.
#
#   mongodb_stand_in.py PORT JOURNAL CERTIFICATE_AND_KEY
import collections
import socket
import socketserver
import ssl
import struct
import sys
import threading

import bson

OP_REPLY, OP_QUERY, OP_MSG = 1, 2004, 2013
collections_by_name, unique_fields = collections.defaultdict(dict), collections.defaultdict(list)


def store(name, document, replaces):
    """The index that refuses it, if one does."""
    documents, key = collections_by_name[name], repr(document["_id"])
    if key in documents and not replaces:
        return "_id_"
    for field in unique_fields[name]:
        if any(other.get(field) == document.get(field) for each, other in documents.items() if each != key):
            return f"{field}_1"
    documents[key] = document


def write(verb, command):
    name, errors, count = command[verb], [], 0
    for index, each in enumerate(command[{"insert": "documents", "update": "updates", "delete": "deletes"}[verb]]):
        if verb == "delete":
            count += collections_by_name[name].pop(repr(each["q"]["_id"]), None) is not None
        elif refusing := store(name, each if verb == "insert" else each["u"], verb == "update"):
            errors.append({"index": index, "code": 11000, "errmsg": f"E11000 duplicate key error collection: {name} index: {refusing} dup key"})
            if command.get("ordered", True):
                break
        else:
            count += 1
    return {"n": count} | ({"nModified": count} if verb == "update" else {}) | ({"writeErrors": errors} if errors else {})


def answer(command):
    verb = next(iter(command))
    if verb in ("insert", "update", "delete"):
        return write(verb, command)
    if verb == "createIndexes":
        unique_fields[command[verb]] += command["indexes"][0]["key"]
    if verb == "find":
        return {"cursor": {"id": bson.Int64(0), "ns": "shop.any", "firstBatch": list(collections_by_name[command[verb]].values())}}
    return {"ismaster": True, "minWireVersion": 0, "maxWireVersion": 9, "maxWriteBatchSize": 100000} if verb.lower() == "ismaster" else {}


def command_in(sections):
    command, at = {}, 0
    while at < len(sections):
        kind, size = struct.unpack_from("<Bi", sections, at)
        section, at = sections[at + 1:at + 1 + size], at + 1 + size
        if kind == 0:
            command = bson.decode(section) | command
        else:
            name, _, documents = section[4:].partition(b"\0")
            command[name.decode()] = bson.decode_all(documents)
    return command


class Client(socketserver.BaseRequestHandler):
    def handle(self):
        is_tls = self.request.recv(2, socket.MSG_PEEK | socket.MSG_WAITALL) == b"\x16\x03"
        connection = tls.wrap_socket(self.request, server_side=True) if is_tls else self.request
        stream = connection.makefile("rb")
        while header := stream.read(16):
            size, number, _, operation = struct.unpack("<iiii", header)
            body = stream.read(size - 16)[4:]
            command = bson.decode_all(body.partition(b"\0")[2][8:])[0] if operation == OP_QUERY else command_in(body)
            with lock:
                journal.write(bson.encode(command))
                reply = bson.encode(answer(command) | {"ok": 1.0})
            kind, start = (OP_REPLY, struct.pack("<iqii", 0, 0, 0, 1)) if operation == OP_QUERY else (OP_MSG, bytes(5))
            connection.sendall(struct.pack("<iiii", 16 + len(start + reply), 0, number, kind) + start + reply)


lock, journal, tls = threading.Lock(), open(sys.argv[2], "a+b", buffering=0), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(sys.argv[3])
journal.seek(0)
kept, whole = journal.read(), 0
while whole + 4 <= len(kept) and (end := whole + struct.unpack_from("<i", kept, whole)[0]) <= len(kept):
    answer(bson.decode(kept[whole:end]))
    whole = end
journal.truncate(whole)
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Client).serve_forever()
