"""Imitates a network disk under a small page cache, and a fast wall clock, for a dynamically linked server."""

import pathlib
import subprocess

SOURCE = r"""
#include <dlfcn.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { page_bits = 12, cache_bits = 14, read_ahead_pages = 32, recent_seconds = 2 };

static uint64_t cache[1 << cache_bits];  // 64 MiB, direct-mapped
static long read_us, sync_us, clock_speed;
static int (*real_clock)(clockid_t, struct timespec *);
static struct timespec began;

static long number_in(const char *name) { return getenv(name) ? atol(getenv(name)) : 0; }

__attribute__((constructor)) static void set_up(void) {
  real_clock = dlsym(RTLD_NEXT, "clock_gettime");
  real_clock(CLOCK_REALTIME, &began);
  read_us = number_in("CLOUD_READ_US");
  sync_us = number_in("CLOUD_SYNC_US");
  clock_speed = number_in("CLOUD_CLOCK_SPEED");
}

// Returns whether the page was cached. With `keep`, it is afterwards.
static int look_up(uint64_t inode, uint64_t page, int keep) {
  const uint64_t tag = (inode * 1000003 + page + 1) * 0xD6E8FEB86659FD93u;
  uint64_t *const slot = &cache[tag >> (64 - cache_bits)];
  const int was_cached = __atomic_load_n(slot, __ATOMIC_RELAXED) == tag;
  if (keep) __atomic_store_n(slot, tag, __ATOMIC_RELAXED);
  return was_cached;
}

static int needs_disk(int file, size_t bytes, off_t at) {
  struct stat facts;
  struct timespec now;
  real_clock(CLOCK_REALTIME, &now);
  if (bytes == 0 || fstat(file, &facts) != 0 || now.tv_sec - facts.st_mtime < recent_seconds) return 0;
  const uint64_t first = at >> page_bits, last = (at + bytes - 1) >> page_bits;
  const int is_sequential = first > 0 && look_up(facts.st_ino, first - 1, 0);
  int misses = 0;
  for (uint64_t page = first; page <= last; ++page) misses += !look_up(facts.st_ino, page, 1);
  for (int i = 1; misses > 0 && is_sequential && i <= read_ahead_pages; ++i) look_up(facts.st_ino, last + i, 1);
  return misses > 0;
}

ssize_t pread(int file, void *into, size_t bytes, off_t at) {
  if (read_us > 0 && needs_disk(file, bytes, at)) usleep(read_us);
  return syscall(SYS_pread64, file, into, bytes, at);
}
ssize_t pread64(int file, void *into, size_t bytes, off_t at) { return pread(file, into, bytes, at); }

static int slow_sync(long call, int file) {
  if (sync_us > 0) usleep(sync_us);
  return syscall(call, file);
}
int fsync(int file) { return slow_sync(SYS_fsync, file); }
int fdatasync(int file) { return slow_sync(SYS_fdatasync, file); }

int clock_gettime(clockid_t clock, struct timespec *now) {
  if (real_clock == NULL) set_up();
  const int result = real_clock(clock, now);
  if (clock_speed <= 1 || (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE)) return result;
  const int64_t passed = (now->tv_sec - began.tv_sec) * 1000000000 + now->tv_nsec - began.tv_nsec;
  const int64_t shown = began.tv_sec * 1000000000 + began.tv_nsec + passed * clock_speed;
  *now = (struct timespec){shown / 1000000000, shown % 1000000000};
  return result;
}
"""


def environment(folder: str, read_ms: float = 0, sync_ms: float = 0, clock_speed: int = 1) -> dict[str, str]:
    """Compiles the library into `folder`, and returns the variables that make a process use it."""
    library = pathlib.Path(folder, "cloud_disk.so")
    built = library.with_suffix(".new")  # A running server may have the library mapped.
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-D_GNU_SOURCE", "-xc", "-", "-o", built],
                   input=SOURCE, text=True, check=True)
    built.replace(library)
    return {"LD_PRELOAD": str(library), "CLOUD_READ_US": f"{read_ms * 1000:.0f}",
            "CLOUD_SYNC_US": f"{sync_ms * 1000:.0f}", "CLOUD_CLOCK_SPEED": str(clock_speed)}
