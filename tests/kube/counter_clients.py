"""Light load through a Service: by default, about 30 calls a second.

Each client increments a counter of its own, one call at a time, and repeats a failed call with the
same idempotency key. Every response must therefore be the next number: a smaller one means that an
acknowledged call was lost, and a larger one that a call ran twice.
"""
import http.client
import threading
import time

CLIENTS = 6


class Clients:
    def __init__(self, connect, headers, earlier, pause_seconds):
        """`connect` takes a timeout and returns a connection to the ingress. These continue the `earlier` clients."""
        self._connect, self._headers, self._pause_seconds = connect, headers, pause_seconds
        self.timeout = 60
        self.reuse_connections = True  # Half of the clients then do, without checking that they are still open.
        self.acknowledged = list(earlier.acknowledged) if earlier else [0] * CLIENTS
        self.failures = []  # requests without a 200 response
        self.wrong = []     # responses with the wrong number
        self.slowest = 0.0
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._run, args=[number], daemon=True) for number in range(CLIENTS)]
        for thread in self._threads:
            thread.start()

    def stop(self):
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def _run(self, number):
        connection = self._connect(self.timeout)
        while not self._stop.wait(self._pause_seconds):
            expected, began = self.acknowledged[number] + 1, time.monotonic()
            connection.timeout = self.timeout
            try:
                if connection.sock:
                    connection.sock.settimeout(self.timeout)
                connection.request("POST", f"/Counter/client{number}/add",
                                   headers={"idempotency-key": str(expected), **self._headers})
                response = connection.getresponse()
                body = response.read().decode()
                if response.status != 200:
                    raise http.client.HTTPException(f"status {response.status}: {body}")
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(f"{time.strftime('%T')} client {number}: {error!r}")
                connection.close()
                continue
            if body != str(expected):
                self.wrong.append(f"call {expected} of client {number} returned {body}")
            self.acknowledged[number] = expected
            self.slowest = max(self.slowest, time.monotonic() - began)
            if number % 2 == 0 or not self.reuse_connections:
                connection.close()
