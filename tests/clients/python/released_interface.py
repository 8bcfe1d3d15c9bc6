# Braid, Apache-2.0.
"""Lists the names that programs may depend on: settings, commands, flags, routes, JSON fields and metrics.

To record a release, run this with its binary:

    PYTHONPATH=tests/clients:tests/clients/python /usr/bin/python3 tests/clients/python/released_interface.py BINARY \\
        > tests/compatibility/interface_COMMIT.txt
"""
import contextlib
import json
import re
import shlex
import shutil
import subprocess
import sys
import time
import urllib.error
import urllib.request

import pika

import launch

# These give the sample answers something to show.
PREPARATION = """
topic create orders --partitions 2 --config retention.ms=3600000
produce orders first
group seek billing --topic orders --to start
exchange create shop
queue create jobs
binding create shop jobs --routing-key job
amqp publish jobs first
mqtt pub plant/pump on --retain
user create ada --no-password
"""
# Their JSON output is not in the OpenAPI description.
SAMPLE_COMMANDS = """
version
health
topic list
topic describe orders
group list
group describe billing
queue list
queue describe jobs
client list
exchange list
binding list
vhost list
user list
cluster status
node list
connect plugins
"""


class Sample:
    """A running broker with one of each common object."""

    def __init__(self, binary):
        self.binary = binary
        self.broker = launch.Broker(binary, ["node.loops=1", "extensions=[connect,rules]"])
        self.address = f"127.0.0.1:{self.broker.ports['http']}"

    def __enter__(self):
        with contextlib.ExitStack() as self.cleanup:
            self.cleanup.callback(shutil.rmtree, self.broker.directory)
            self.cleanup.callback(self.broker.kill)
            self.broker.start()
            for line in PREPARATION.strip().splitlines():
                self.run(f"{line} --broker {self.address}")
            parameters = pika.ConnectionParameters("127.0.0.1", self.broker.ports["amqp"], heartbeat=0)
            channel = self.cleanup.enter_context(pika.BlockingConnection(parameters)).channel()
            channel.basic_consume("jobs", lambda *_: None)
            self.cleanup = self.cleanup.pop_all()
        return self

    def __exit__(self, *_):
        self.cleanup.close()

    def run(self, line):
        done = subprocess.run([self.binary, *shlex.split(line)], capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, f"braid {line}: {done.stderr}"
        return done.stdout

    def get(self, path):
        with urllib.request.urlopen(f"http://{self.address}{path}", timeout=60) as answer:
            return json.load(answer) if "json" in answer.headers.get("Content-Type", "") else None


def rows(markdown):
    """Yields the cells of each table row whose first cell starts with a name."""
    for line in markdown.splitlines():
        if re.match(r"\| (&emsp;)?`", line):
            yield [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def setting_names(reference):
    parent = ""
    for cells in rows(reference):
        name = cells[0].split("`")[1]
        if cells[0].startswith("&emsp;"):
            yield f"setting {parent}[].{name}"
        else:
            parent = name
            yield f"setting {name}"


def command_names(reference):
    def options(markdown):
        return [re.findall(r"(?<![\w-])--?[a-zA-Z][\w-]*", cells[0]) for cells in rows(markdown)]

    common, *sections = re.split(r"^## ", reference, flags=re.M)
    spellings = {flags[-1]: flags for flags in options(common)}
    for section in sections:
        command = section.partition("\n")[0]
        yield f"command {command}"
        shared = re.findall(r"`(--[\w-]+)`", "".join(re.findall(r"^It takes .*", section, re.M)))
        for flags in options(section) + [spellings[flag] for flag in shared]:
            yield from (f"flag {command} {flag}" for flag in flags)


def metric_names(reference):
    for cells in rows(reference):
        name = cells[0].split("`")[1]
        yield f"metric {name}"
        yield from (f"metric {name} {label}" for label in re.findall(r'(\w+)="', cells[1]))


def connector_names(reference):
    yield from (f"connector {name}" for name in re.findall(r"^\| \[([\w-]+)\]", reference, re.M))
    yield from (f"connector option {cells[0].split('`')[1]}" for cells in rows(reference))


def schema_fields(schema, document, path="", open_references=()):
    """Yields a path for each field, such as .topics[].name. The names of the schemas are not part of the interface."""
    if reference := schema.get("$ref"):
        if reference not in open_references:
            target = document["components"]["schemas"][reference.rpartition("/")[2]]
            yield from schema_fields(target, document, path, (*open_references, reference))
        return
    inner = [(f"{path}.{name}", each) for name, each in schema.get("properties", {}).items()]
    yield from (name for name, _ in inner)
    inner += [(path + step, schema.get(key)) for key, step in (("items", "[]"), ("additionalProperties", ".*"))]
    inner += [(path, each) for key in ("allOf", "anyOf", "oneOf") for each in schema.get(key, [])]
    for name, each in inner:
        if isinstance(each, dict):
            yield from schema_fields(each, document, name, open_references)


def route_names(document):
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            route = f"{method.upper()} {re.sub(r'{[^}]*}', '*', path)}"
            yield f"route {route}"
            yield from (f"parameter {route} {each['name']}" for each in operation.get("parameters", [])
                        if each["in"] != "path")
            bodies = [("request", operation.get("requestBody", {}))]
            bodies += [("answer", body) for status, body in operation["responses"].items() if status != "default"]
            # All routes of a family have the same error, so it is recorded once.
            errors = operation["responses"].get("default", {}).get("content", {})
            family = "/".join(path.split("/")[:3]) if path.startswith("/api/v1") else path.split("/")[1]
            for content in errors.values():
                yield from (f"error /{family.strip('/')} {it}" for it in schema_fields(content["schema"], document))
            for kind, body in bodies:
                for content in body.get("content", {}).values():
                    yield from (f"{kind} {route} {it}" for it in schema_fields(content["schema"], document))


def value_fields(value, path=""):
    if isinstance(value, dict):
        for name, each in value.items():
            yield f"{path}.{name}"
            yield from value_fields(each, f"{path}.{name}")
    elif isinstance(value, list):
        for each in value:
            yield from value_fields(each, f"{path}[]")


def described_names(sample):
    """The names in the generated references and in the OpenAPI description."""
    return {*setting_names(sample.run("settings reference")), *command_names(sample.run("reference")),
            *metric_names(sample.run("metrics reference")), *connector_names(sample.run("connect reference")),
            *route_names(sample.get("/api/openapi.json"))}


def sampled_names(sample):
    """The fields in real answers. The description leaves those of RabbitMQ's routes open."""
    names = set()
    for command in SAMPLE_COMMANDS.strip().splitlines():
        where = "" if command in ("version", "connect plugins") else f"--broker {sample.address}"
        output = json.loads(sample.run(f"{command} --output json {where}"))
        names.update(f"output {command} {field}" for field in value_fields(output))
    for path, operations in sample.get("/api/openapi.json")["paths"].items():
        if "get" in operations and re.fullmatch(r"/api/(?!v1/|openapi)[\w/-]+", path):
            with contextlib.suppress(urllib.error.HTTPError):
                names.update(f"answer GET {path} {field}" for field in value_fields(sample.get(path)))
    return names


def record(binary):
    """Keeps only the fields that are in each sample, so that none depends on the moment."""
    with Sample(binary) as sample:
        samples = []
        for _ in range(4):
            samples.append(sampled_names(sample))
            time.sleep(3)
        return described_names(sample) | set.intersection(*samples)


if __name__ == "__main__":
    print(*sorted(record(sys.argv[1])), sep="\n")
