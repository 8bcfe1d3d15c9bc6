# Braid, Apache-2.0.
#
# Real database servers that are queried over HTTP, each in a folder of its own.
import json
import pathlib
import shutil
import tempfile
import urllib.parse

from broker import HOST
from connect_case import Server, free_port
from connect_web_case import SECRETS, ask

PASSWORD = SECRETS["PASSWORD"]


class WebDatabase(Server):
    def prepare(self):
        self.port, self.folder = free_port(), pathlib.Path(tempfile.mkdtemp(prefix="braid-database-"))
        self.url = f"http://{HOST}:{self.port}"

    def remove(self):
        self.kill()
        self.log.close()
        shutil.rmtree(self.folder)


class ClickHouse(WebDatabase):
    def __init__(self):
        self.prepare()
        (self.folder / "config.xml").write_text(f"""<yandex>
            <logger><level>warning</level><console>1</console></logger><path>{self.folder}/</path>
            <listen_host>{HOST}</listen_host><http_port>{self.port}</http_port>
            <mark_cache_size>1000000</mark_cache_size><timezone>UTC</timezone>
            <profiles><default/></profiles><quotas><default/></quotas>
            <users><default><password>{PASSWORD}</password><networks><ip>{HOST}</ip></networks>
            <profile>default</profile><quota>default</quota></default></users></yandex>""")
        super().__init__(["/usr/sbin/clickhouse-server", f"--config-file={self.folder}/config.xml"], self.port,
                         lambda: self.ask("SELECT 1")[0] == 200, cwd=self.folder)
        self.start()

    def ask(self, text):
        return ask(f"{self.url}/?password={urllib.parse.quote(PASSWORD)}", text)

    def sql(self, text):
        status, answer = self.ask(text)
        assert status == 200, answer
        return answer

    def settings(self):
        return {"url": self.url, "user": "default", "password": PASSWORD}


class InfluxDb(WebDatabase):
    def __init__(self):
        self.prepare()
        (self.folder / "conf").write_text(f"""reporting-enabled = false
            bind-address = "{HOST}:{free_port()}"
            [meta]\ndir = "{self.folder}/meta"
            [data]\ndir = "{self.folder}/data"\nwal-dir = "{self.folder}/wal"
            [monitor]\nstore-enabled = false
            [http]\nbind-address = "{HOST}:{self.port}"\nauth-enabled = true\nlog-enabled = false\n""")
        super().__init__(["influxd", "-config", self.folder / "conf"], self.port,
                         lambda: ask(self.url + "/ping")[0] == 204)
        self.start()
        self.rows(f"CREATE USER braid WITH PASSWORD '{PASSWORD}' WITH ALL PRIVILEGES")
        self.rows("CREATE DATABASE plant")

    def rows(self, text):
        parameters = {"q": text, "db": "plant", "epoch": "ns", "u": "braid", "p": PASSWORD}
        status, answer = ask(f"{self.url}/query?{urllib.parse.urlencode(parameters)}", "")
        assert status == 200, answer
        return [dict(zip(each["columns"], row, strict=True))
                for each in json.loads(answer)["results"][0].get("series", []) for row in each["values"]]

    def settings(self):
        return {"url": self.url, "database": "plant", "user": "braid", "password": PASSWORD}
