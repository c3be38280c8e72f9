"""Makes `time`, `datetime` and the timers of Restate's SDK use the current ServiceClock, if there is one."""
import contextlib
import ctypes
import datetime
import functools
import gc
import importlib
import inspect
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from . import _clock


class _Patch(NamedTuple):
    owner: object  # a module or a class
    name: str
    original: object
    replacement: object

    def put(self, value: object) -> None:
        if self.owner not in (datetime.datetime, datetime.date):
            setattr(self.owner, self.name, value)
            return
        # These classes refuse assignments, and a subclass would not reach the code that has imported them.
        gc.get_referents(vars(self.owner))[0][self.name] = value
        ctypes.pythonapi.PyType_Modified(ctypes.py_object(self.owner))


_lock = threading.RLock()
_patches: list[_Patch] = []
_users = 0


def _time_patches() -> Iterator[_Patch]:
    def reader(original: Callable[[], float], convert: Callable[[int], float]) -> Callable[[], float]:
        # Unlike a function, a partial object does not become a method if a class keeps it.
        return functools.partial(
            lambda: original() if (clock := _clock.current.get()) is None else convert(clock.microseconds()))

    readers = {id(time.time): reader(time.time, lambda us: us / 1e6),
               id(time.time_ns): reader(time.time_ns, lambda us: us * 1000)}
    # Besides `time` itself, this finds the modules that have imported those names.
    for module in list(sys.modules.values()):
        if type(module) is type(time) and module is not _clock:
            yield from (_Patch(module, name, value, readers[id(value)])
                        for name, value in list(vars(module).items()) if id(value) in readers)


def _class_method_patch(owner: type, name: str, convert: Callable[[Any, float], object]) -> _Patch:
    original = vars(owner)[name]

    def read(cls: type, /, *args: object, **kwargs: object) -> object:
        real = original.__get__(None, cls)(*args, **kwargs)
        return real if (clock := _clock.current.get()) is None else convert(real, clock.microseconds() / 1e6)

    read.__name__ = name
    return _Patch(owner, name, original, classmethod(read))


def _datetime_patches() -> Iterator[_Patch]:
    yield _class_method_patch(datetime.date, "today", lambda real, now: real.fromtimestamp(now))
    yield _class_method_patch(datetime.datetime, "now", lambda real, now: real.fromtimestamp(now, real.tzinfo))
    yield _class_method_patch(datetime.datetime, "utcnow",
                              lambda real, now: real.fromtimestamp(now, datetime.UTC).replace(tzinfo=None))


def _timer_patch(machine: type, name: str, parameter: str) -> _Patch:
    """The SDK adds the real time in native code. with_exact_wake_up() in the simulator decodes this duration."""
    original = getattr(machine, name)
    signature = inspect.signature(original)
    if parameter not in signature.parameters:
        raise AttributeError(f"{name} has no parameter {parameter}")

    def start_timer(*args: object, **kwargs: object) -> object:
        call = signature.bind(*args, **kwargs)
        milliseconds = call.arguments.get(parameter)
        if _clock.current.get() is not None and milliseconds is not None and milliseconds >= 0:
            call.arguments[parameter] = 2**63 + (min(milliseconds, 2**41 - 2**22) << 22)
        return original(*call.args, **call.kwargs)

    return _Patch(machine, name, original, start_timer)


def _time_machine_patches() -> Iterator[_Patch]:
    """The package time-machine changes the original functions in native code, and would crash on the replacements."""
    def with_originals(action: Callable[[], None]) -> None:
        with _lock:
            _undo()
            action()
            _apply()

    with contextlib.suppress(ImportError):
        native = importlib.import_module("_time_machine")
        for name in ("patch", "unpatch"):
            yield _Patch(native, name, getattr(native, name), functools.partial(with_originals, getattr(native, name)))


def _apply() -> None:
    for patch in _patches:
        patch.put(patch.replacement)


def _undo() -> None:
    for patch in _patches:
        patch.put(patch.original)


def _all_patches() -> list[_Patch]:
    try:
        machine = importlib.import_module("restate.vm").VMWrapper
        return [_timer_patch(machine, "sys_sleep", "millis"), _timer_patch(machine, "sys_send", "delay"),
                *_time_patches(), *_datetime_patches(), *_time_machine_patches()]
    except (ImportError, AttributeError, KeyError):
        return []


@contextlib.contextmanager
def patched() -> Iterator[bool]:
    """Yield False, and patch nothing, with an unknown version of the SDK or while a library has replaced `datetime`."""
    global _users
    with _lock:
        if _users == 0:
            _patches[:] = _all_patches()
            _apply()
        _users += 1
    try:
        yield bool(_patches)
    finally:
        with _lock:
            _users -= 1
            if _users == 0:
                _undo()
