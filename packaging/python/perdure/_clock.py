"""Gives the code of a service in this process the simulated clock. All other code keeps the real one.

sim/tools/service_test/clock_file.h describes the file that the simulator writes.
"""
import contextvars
import mmap
import struct
import threading
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

App = Callable[..., Awaitable[None]]

_FIELDS = struct.Struct("=qqq")
_AHEAD_OFFSET = 16
_real_ns = time.time_ns

current: contextvars.ContextVar[ServiceClock | None] = contextvars.ContextVar("perdure_clock", default=None)


class ServiceClock:
    _lead_ms = 0  # of the clocks so far. The next one starts there.

    def __init__(self, path: Path) -> None:
        path.write_bytes(_FIELDS.pack(0, ServiceClock._lead_ms, 0))
        with path.open("r+b") as file:
            self._shared = mmap.mmap(file.fileno(), _FIELDS.size)
        self._lock = threading.RLock()
        self._last_us = self._equal_readings = 0

    def microseconds(self) -> int:
        """The first readings of one millisecond differ, for code that divides by an elapsed time."""
        with self._lock:
            standing_ms, shift_ms, _ = _FIELDS.unpack(self._shared)
            base = standing_ms * 1000 or _real_ns() // 1000 + shift_ms * 1000
            self._equal_readings += 1
            if base > self._last_us:
                self._last_us, self._equal_readings = base, 0
            elif self._equal_readings > 10_000 or self._last_us % 1000 != 999:
                self._last_us += 1
            if self._last_us // 1000 > base // 1000:
                struct.pack_into("=q", self._shared, _AHEAD_OFFSET, self._last_us // 1000)
            return self._last_us

    def around(self, app: App) -> App:
        """Return the same ASGI application, with this clock for all that its requests start."""
        async def with_clock(scope: dict[str, object], receive: object, send: object) -> None:
            current.set(self if scope["type"] == "http" else None)
            await app(scope, receive, send)

        return with_clock

    def close(self) -> None:
        """From here the clock runs at real speed."""
        lead_ms = (self.microseconds() - _real_ns() // 1000) // 1000 + 1
        ServiceClock._lead_ms = max(ServiceClock._lead_ms, lead_ms)
        _FIELDS.pack_into(self._shared, 0, 0, ServiceClock._lead_ms, 0)
