# Braid, Apache-2.0.
#
# What of the journal stays in the system's page cache, as the system itself tells it.
import ctypes
import glob
import mmap

from command_case import CommandCase

MIB = 1 << 20
WRITTEN_MIB = 24
LINES = "".join(f"{i:01023}\n" for i in range(WRITTEN_MIB * 1024))


def cached_bytes(path):
    with open(path, "rb") as file:
        if not file.seek(0, 2):
            return 0
        with mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY) as mapped:
            pages = ctypes.create_string_buffer(-(-len(mapped) // mmap.PAGESIZE))
            assert ctypes.CDLL(None).mincore(ctypes.byref(ctypes.c_char.from_buffer(mapped)), ctypes.c_size_t(len(mapped)), pages) == 0
    return mmap.PAGESIZE * sum(page & 1 for page in pages.raw)


class PageCache(CommandCase):
    def started(self, *settings):
        if self.sh("stat -f -c %T .").strip() in ("tmpfs", "zfs"):
            self.skipTest("this file system decides itself what it has in memory")
        self.start("node.loops=1", "storage.tail_cache_bytes=0", *settings)
        self.sh("braid topic create orders -p 1")

    def cached_mib(self):
        return sum(map(cached_bytes, glob.glob(f"{self.broker.directory}/data/journal*/**/*.*", recursive=True))) / MIB

    def growth_by_writing_mib(self):
        before = self.cached_mib()
        self.kcat("-P -t orders", input=LINES)
        return self.cached_mib() - before

    def test_a_light_load_stays(self):
        self.started()
        self.assertGreater(self.growth_by_writing_mib(), WRITTEN_MIB / 2)

    def test_what_exceeds_the_allowance_goes_until_a_reader_is_behind(self):
        self.started("storage.page_cache_bytes_per_second=0")
        self.assertLess(self.growth_by_writing_mib(), WRITTEN_MIB / 2)
        self.assertTrue(self.kcat("-C -e -t orders") == LINES)
        self.assertGreater(self.growth_by_writing_mib(), WRITTEN_MIB / 2)
