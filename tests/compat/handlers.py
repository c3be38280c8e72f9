"""The services that the stored invocations belong to, in the request-response service protocol.

The archives hold journals of these handlers, so an existing handler must keep its commands.
Every `ctx.step()` records the era in which it first ran: "old" while an archive is written,
"new" when the test opens it. A result therefore shows which steps were replayed.
"""
import base64
import json
import threading

from service import END, GET_EAGER, INPUT, OUTPUT, SET_STATE, START, Handler, Server
from service import field, fields, frame, frames, varint

SUSPENSION, ERROR, PROPOSE_RUN = 0x0001, 0x0002, 0x0005
GET_PROMISE, COMPLETE_PROMISE, SLEEP, CALL, RUN = 0x0409, 0x040B, 0x040C, 0x040D, 0x0411
FIRST_NOTIFICATION = 0x8000
CANCEL_SIGNAL, AWAKEABLE_SIGNAL = 1, 17
CENTURY_MS = 100 * 365 * 24 * 3600 * 1000  # about the longest retention that a server accepts


class SuspendedError(Exception):
    """The handler waits for a notification that the journal does not have."""


class TerminalError(Exception):
    """The invocation fails with (code, message)."""


class RetryableError(Exception):
    """This attempt fails."""


def number_field(number, value):
    return varint(number << 3) + varint(value)


def value_field(number, value):
    return field(number, field(1, json.dumps(value).encode()))


def value_in(message):
    return json.loads(dict(fields(message)).get(1, b"null"))


class Context:
    """One attempt: replays the stored commands, and collects new ones in `output`."""

    def __init__(self, request, new_era):
        self.new_era = new_era
        self.era = "new" if new_era.is_set() else "old"
        self.output = b""
        self.last_completion = 0
        self.stored = []
        self.completions, self.signals, self.state = {}, {}, {}
        for kind, body in frames(request):
            message = dict(fields(body))
            if kind == START:
                self.id = message[1]
                entries = (dict(fields(entry)) for number, entry in fields(body) if number == 4)
                self.state = {entry[1].decode(): json.loads(entry[2]) for entry in entries}
            elif kind == INPUT:
                self.input = value_in(message.get(14, b""))
            elif kind < FIRST_NOTIFICATION:
                self.stored.append((kind, body))
            elif 1 in message:
                self.completions[message[1]] = message
            else:
                self.signals[message[2]] = message

    def command(self, kind, body):
        """Returns the body that the journal has for this command."""
        if not self.stored:
            self.output += frame(kind, body)
            return body
        stored_kind, stored_body = self.stored.pop(0)
        # A read of state is replayed with the value that it had then.
        if stored_kind != kind or (stored_body != body and kind != GET_EAGER):
            raise TerminalError(570, f"the journal has {stored_kind:#x} {stored_body!r}, not {kind:#x} {body!r}")
        return stored_body

    def completable(self, kind, body=b""):
        self.last_completion += 1
        self.command(kind, body + number_field(11, self.last_completion))
        return self.last_completion

    def result_of(self, notification, awaited):
        if notification is None:
            if CANCEL_SIGNAL in self.signals:
                raise TerminalError(409, "cancelled")
            raise SuspendedError(awaited + number_field(2, CANCEL_SIGNAL))
        if 6 in notification:
            failure = dict(fields(notification[6]))
            raise TerminalError(failure[1], failure[2].decode())
        return value_in(notification.get(5, b""))

    def wait(self, completion):
        return self.result_of(self.completions.get(completion), number_field(1, completion))

    def get(self, key):
        result = value_field(14, self.state[key]) if key in self.state else field(13, b"")
        stored = dict(fields(self.command(GET_EAGER, field(1, key.encode()) + result)))
        return value_in(stored.get(14, b""))

    def set(self, key, value):
        self.state[key] = value
        self.command(SET_STATE, field(1, key.encode()) + value_field(3, value))

    def step(self):
        completion = self.completable(RUN)
        if completion not in self.completions:
            self.output += frame(PROPOSE_RUN, number_field(1, completion) + field(14, json.dumps(self.era).encode()))
        return self.wait(completion)

    def sleep_until(self, time_ms):
        self.wait(self.completable(SLEEP, number_field(1, time_ms)))

    def call(self, service, key, handler, argument):
        self.last_completion += 1  # for the notification of the callee's id
        target = field(1, service.encode()) + field(2, handler.encode()) + field(5, key.encode())
        rest = field(3, json.dumps(argument).encode()) + number_field(10, self.last_completion)
        return self.wait(self.completable(CALL, target + rest))

    def awakeable_id(self):
        raw = self.id + AWAKEABLE_SIGNAL.to_bytes(4, "big")
        return "sign_1" + base64.urlsafe_b64encode(raw).decode().rstrip("=")

    def awakeable(self):
        return self.result_of(self.signals.get(AWAKEABLE_SIGNAL), number_field(2, AWAKEABLE_SIGNAL))

    def promise(self, name):
        return self.wait(self.completable(GET_PROMISE, field(1, name.encode())))

    def resolve_promise(self, name, value):
        self.wait(self.completable(COMPLETE_PROMISE, field(1, name.encode()) + value_field(2, value)))


def append(ctx, item=None):
    items = [*(ctx.get("items") or []), item or ctx.input]
    ctx.set("items", items)
    return items


def append_awaited(ctx):
    """Holds the object's lock until its awakeable is resolved."""
    ctx.set("awakeable", ctx.awakeable_id())
    return append(ctx, ctx.awakeable())


def read(ctx):
    return ctx.get(ctx.input)


def stamp(ctx):
    return [ctx.input, ctx.step()]


def refuse(ctx):
    raise TerminalError(418, f"refused in the {ctx.step()} era")


def sleep(ctx):
    before = ctx.step()
    ctx.sleep_until(ctx.input)
    return [before, ctx.step()]


def call_append(ctx):
    return [ctx.step(), ctx.call("List", ctx.input, "append", "called"), ctx.step()]


def fail_while_old(ctx):
    before = ctx.step()
    if ctx.era == "old":
        raise RetryableError
    return [before, ctx.step()]


def hold(ctx):
    """Keeps its slot for as long as the old era lasts."""
    ctx.new_era.wait()
    return "new"


def run_order(ctx):
    ctx.set("item", ctx.input)
    return [ctx.step(), ctx.promise("approval"), ctx.get("item"), ctx.step()]


def approve(ctx):
    ctx.resolve_promise("approval", ctx.input)


PAUSES = {"retryPolicyMaxAttempts": 2, "retryPolicyInitialInterval": 10, "retryPolicyOnMaxAttempts": "PAUSE"}
HOLDS = {"inactivityTimeout": 3_600_000}
# service: (type, {handler: (function, its entry in the manifest)})
SERVICES = {
    "List": ("VIRTUAL_OBJECT", {
        "append": (append, {"ty": "EXCLUSIVE"}),
        "append_awaited": (append_awaited, {"ty": "EXCLUSIVE"}),
        "read": (read, {"ty": "SHARED"}),
    }),
    "Task": ("SERVICE", {
        "stamp": (stamp, {}),
        "refuse": (refuse, {}),
        "sleep": (sleep, {}),
        "call_append": (call_append, {}),
        "retry": (fail_while_old, {}),
        "pause": (fail_while_old, PAUSES),
        "hold": (hold, HOLDS),
        "hold_for_tenant": (hold, HOLDS),
    }),
    "Order": ("WORKFLOW", {
        "run": (run_order, {"ty": "WORKFLOW", "workflowCompletionRetention": CENTURY_MS}),
        "approve": (approve, {"ty": "SHARED"}),
        "read": (read, {"ty": "SHARED"}),
    }),
}
MANIFEST = {
    "protocolMode": "REQUEST_RESPONSE", "minProtocolVersion": 5, "maxProtocolVersion": 6,
    "services": [{"name": name, "ty": kind, "idempotencyRetention": CENTURY_MS, "journalRetention": CENTURY_MS,
                  "handlers": [{"name": handler, **entry} for handler, (_, entry) in handlers.items()]}
                 for name, (kind, handlers) in SERVICES.items()],
}


def attempt(function, ctx):
    """Runs one attempt of a handler, and returns the body of the response."""
    try:
        result = value_field(14, function(ctx))
    except SuspendedError as suspended:
        return ctx.output + frame(SUSPENSION, suspended.args[0])
    except RetryableError:
        return ctx.output + frame(ERROR, number_field(1, 500) + field(2, b"fails in the old era"))
    except TerminalError as error:
        result = field(15, number_field(1, error.args[0]) + field(2, error.args[1].encode()))
    already_stored = any(kind == OUTPUT for kind, _ in ctx.stored)
    return ctx.output + (b"" if already_stored else frame(OUTPUT, result)) + frame(END)


class Requests(Handler):
    def do_GET(self):
        self.answer(200, "application/vnd.restate.endpointmanifest.v4+json", json.dumps(MANIFEST).encode())

    def do_POST(self):
        service, handler = self.path.split("/")[-2:]
        function, _ = SERVICES[service][1][handler]
        self.answer(200, self.headers["content-type"], attempt(function, Context(self.body(), self.server.new_era)))


class Endpoint(Server):
    """Serves the handlers on a thread of its own, until its `with` block ends."""

    request_queue_size = 128
    daemon_threads = True  # `hold` may never return.

    def __init__(self, era, port=0):
        super().__init__(("127.0.0.1", port), Requests)
        self.new_era = threading.Event()
        if era == "new":
            self.new_era.set()
        self.url = f"http://127.0.0.1:{self.server_port}/"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
