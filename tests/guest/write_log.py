"""The block writes that QEMU's blklogwrites driver has recorded, and the disks that a power cut could leave.

The log consists of sectors of 512 bytes. The first has the number of entries as its third 64-bit number. An entry
is one sector with its first sector, its number of sectors and its flags, followed by its data.
"""
import os
import struct
from typing import NamedTuple

SECTOR = 512
BLOCK = 4096  # the unit that a disk writes whole
MAGIC = 0x6A736677736872
FLUSH = 1


class Entry(NamedTuple):
    position: int  # in the log
    offset: int    # on the disk
    size: int
    is_flush: bool


def qemu_options(disk, log):
    """A virtio disk with a write cache. Without discards and zeroing commands, each entry is a write or a flush."""
    return ["-blockdev", f"driver=blklogwrites,node-name=data,file.driver=file,file.filename={disk},"
                         f"file.cache.no-flush=on,log.driver=file,log.filename={log},log.cache.no-flush=on",
            "-device", "virtio-blk-pci,drive=data,write-cache=on,discard=off,write-zeroes=off"]


class WriteLog:
    def __init__(self, path):
        self._bytes = path.read_bytes()
        magic, _, count, sector = struct.unpack_from("<QQQI", self._bytes)
        assert (magic, sector) == (MAGIC, SECTOR), f"{path} is not a log of writes"
        self.entries = []
        position = SECTOR
        for _ in range(count):
            first, sectors, flags = struct.unpack_from("<QQQ", self._bytes, position)
            assert flags in (0, FLUSH), f"the entry at {position} has the flags {flags}"
            if not (flags or sectors):  # The power went while it was being recorded.
                break
            self.entries.append(Entry(position, first * SECTOR, sectors * SECTOR, flags == FLUSH))
            position += SECTOR + sectors * SECTOR

    def last_flush_before(self, index):
        """Returns the index of that entry, or -1."""
        return next((before for before in range(index - 1, -1, -1) if self.entries[before].is_flush), -1)

    def apply(self, disk, entries, keeps_block=None):
        """Writes the entries to the disk image. `keeps_block()` decides for each block of 4 KiB."""
        with open(disk, "r+b") as file:
            for entry in entries:
                data = memoryview(self._bytes)[entry.position + SECTOR:][:entry.size]
                start = 0
                while start < entry.size:
                    end = start + BLOCK - (entry.offset + start) % BLOCK if keeps_block else entry.size
                    if not keeps_block or keeps_block():
                        os.pwrite(file.fileno(), data[start:end], entry.offset + start)
                    start = end
