# Braid, Apache-2.0.
#
# The table of connect_values_test.py: values of each type, and how JSON, Avro and Protobuf encode them.
import collections
import datetime
import decimal
import json

from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, timestamp_pb2, wrappers_pb2
from google.type import date_pb2, decimal_pb2, timeofday_pb2

Decimal = decimal.Decimal
decimal.getcontext().prec = 100
UTC = datetime.UTC
NOON = datetime.datetime(2031, 5, 1, 12, 0, 0, 123456, UTC)
NOON_MS = NOON.replace(microsecond=123000)
TEXT = 'grüße "🚀" \\ a,b'

# `json` is the value's own text, `avro` is a type, and `protobuf` is a type or (type, value). None: no such type.
Case = collections.namedtuple("Case", "column value json avro protobuf")


def logical(base, name, **more):
    return {"type": base, "logicalType": name, **more}


def exact(column, digits, scale):
    return Case(column, Decimal(digits), digits, logical("bytes", "decimal", precision=60, scale=scale),
                (".google.type.Decimal", {"value": digits}))


def instant(value, text, avro, has_protobuf=False):
    fields = {"seconds": int(value.timestamp()), "nanos": 1000 * value.microsecond}
    return Case("at", value, text, avro and logical("long", avro),
                (".google.protobuf.Timestamp", fields) if has_protobuf else None)


CASES = {
    "largest long": Case("whole", 2**63 - 1, str(2**63 - 1), "long", "int64"),
    "long beyond a double": Case("whole", -2**53 - 1, str(-2**53 - 1), ["null", "long"],
                                 (".google.protobuf.Int64Value", {"value": -2**53 - 1})),
    "fraction for a long": Case("whole", Decimal("1.5"), "1.5", "double", "double"),
    "unsigned long": Case("wide", 2**64 - 1, str(2**64 - 1), None, "uint64"),
    "30 digits": exact("wide", "123456789012345678901234567891", 0),
    "45 digits": exact("wide", "123456789" * 5, 0),
    "decimal": exact("amount", "-12345678901234567890.0123456789", 10),
    "long fraction": exact("amount", "0.12345678901", 11),
    "double": Case("ratio", 0.1, "0.1", "double", "double"),
    "flag": Case("flag", True, "true", "boolean", "bool"),
    "text": Case("note", TEXT, json.dumps(TEXT), "string", "string"),
    "null": Case("note", None, "null", ["null", "string"], None),
    "bytes": Case("raw", b'\0\xff\\"\n', None, "bytes", "bytes"),
    "date": Case("day", NOON.date(), '"2031-05-01"', logical("int", "date"),
                 (".google.type.Date", {"year": 2031, "month": 5, "day": 1})),
    "time of day": Case("clock", datetime.time(12, 34, 56, 789012), '"12:34:56.789012"', logical("long", "time-micros"),
                        (".google.type.TimeOfDay", {"hours": 12, "minutes": 34, "seconds": 56, "nanos": 789012000})),
    "microseconds": instant(NOON, '"2031-05-01T12:00:00.123456Z"', "timestamp-micros", has_protobuf=True),
    "milliseconds": instant(NOON_MS, str(round(NOON_MS.timestamp() * 1000)), "timestamp-millis"),
    "other zone": instant(NOON, '"2031-05-01T20:00:00.123456+08:00"', None),
    "no zone": instant(NOON, '"2031-05-01T12:00:00.123456"', "local-timestamp-micros"),
}
COLUMNS = list(dict.fromkeys(case.column for case in CASES.values()))


def as_json(number, case, registry, context):
    return f'{{"n": {number}, "{case.column}": {case.json}}}'.encode()


def as_avro(number, case, registry, context):
    fields = [{"name": "n", "type": "int"}, {"name": case.column, "type": case.avro}]
    value = float(case.value) if case.avro == "double" else case.value
    if "local-timestamp" in str(case.avro):
        value = value.replace(tzinfo=None)
    serialize = AvroSerializer(registry, json.dumps({"type": "record", "name": "Row", "fields": fields}))
    return serialize({"n": number, case.column: value}, context)


def as_protobuf(number, case, registry, context):
    pool, kinds = descriptor_pool.DescriptorPool(), descriptor_pb2.FieldDescriptorProto
    file = descriptor_pb2.FileDescriptorProto(name="row.proto", syntax="proto3")
    for module in (timestamp_pb2, wrappers_pb2, date_pb2, decimal_pb2, timeofday_pb2):
        file.dependency.append(pool.AddSerializedFile(module.DESCRIPTOR.serialized_pb).name)
    row = file.message_type.add(name="Row")
    row.field.add(name="n", number=1, type=kinds.TYPE_INT32, label=kinds.LABEL_OPTIONAL)
    field = row.field.add(name=case.column, number=2, label=kinds.LABEL_OPTIONAL)
    if isinstance(case.protobuf, tuple):
        field.type, (field.type_name, value) = kinds.TYPE_MESSAGE, case.protobuf
    else:
        field.type, value = kinds.Type.Value(f"TYPE_{case.protobuf.upper()}"), case.value
    pool.Add(file)
    message = message_factory.GetMessageClass(pool.FindMessageTypeByName("Row"))
    return ProtobufSerializer(message, registry)(message(n=number, **{case.column: value}), context)


ENCODERS = {"json": as_json, "avro": as_avro, "protobuf": as_protobuf}
# Each message has its place in this list as its field `n`, counted from 1.
MESSAGES = [(form, name) for form in ENCODERS for name, case in CASES.items() if getattr(case, form) is not None]


def encoded_messages(form, registry):
    """The payloads for the topic of that name."""
    context = SerializationContext(form, MessageField.VALUE)
    return [ENCODERS[form](number, CASES[name], registry, context)
            for number, (its_form, name) in enumerate(MESSAGES, 1) if its_form == form]


def read_back(column, stored):
    """The Python value of what a target's client returns, which may be typed or text."""
    if stored is None or column in ("note", "raw"):
        return stored
    if column == "flag":
        return str(stored).lower() in ("1", "t", "true")
    if column == "ratio":
        return float(stored)
    if column == "day":
        return datetime.date.fromisoformat(str(stored)[:10])
    if column == "clock":
        return datetime.time.fromisoformat(str(stored))
    if column != "at":
        return Decimal(str(stored))
    if str(stored).isdigit():
        return datetime.datetime.fromtimestamp(0, UTC) + datetime.timedelta(milliseconds=int(stored))
    moment = datetime.datetime.fromisoformat(str(stored))
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)
