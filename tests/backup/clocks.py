"""A cluster overrules one wrong clock, and a single server reports a jump.

    clocks.py SERVER HANDLERS
"""
import contextlib
import http.client
import pathlib
import sys

from bank import PATIENT, Site, insist, log_says, metric, request, run, sql, wait_until
from host_limits import preloading
from processes import start_all

# The file that CLOCK_FILE names has the seconds by which the wall clock is ahead.
MOVED_CLOCK = r"""
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
static volatile long *ahead;
__attribute__((constructor)) static void map_file(void) {
  if (getenv("CLOCK_FILE")) ahead = mmap(0, 8, PROT_READ, MAP_SHARED, open(getenv("CLOCK_FILE"), O_RDONLY), 0);
}
int clock_gettime(clockid_t clock, struct timespec *now) {
  const int result = syscall(SYS_clock_gettime, clock, now);
  if (ahead && clock == CLOCK_REALTIME) now->tv_sec += *ahead;
  return result;
}
"""
DAY = 86400
KEYS = range(24)
ORIGIN = "https://shop.example"


def set_clock(node, seconds_ahead):
    file = pathlib.Path(f"{node.folder}.clock")
    file.touch()
    with file.open("r+b") as mapped:
        mapped.write(seconds_ahead.to_bytes(8, sys.byteorder, signed=True))
    node.environment = {**node.environment, "CLOCK_FILE": str(file)}


def leads(node):
    return metric(node, 'perdure_partitions{mode="leader"}')


def add_once_and_in_a_week(node, name):
    for key in KEYS:
        insist(node, "ingress", "POST", f"/Account/k{key}/add", 1, {"idempotency-key": "once"})
        insist(node, "ingress", "POST", f"/Account/k{key}/add/send?delay=7d", 100, {"idempotency-key": name})


def balances(node):
    return {insist(node, "ingress", "POST", f"/Account/k{key}/balance") for key in KEYS}


def from_browser(node, method):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.ports["ingress"], timeout=PATIENT)) as link:
        link.request(method, "/Account/k0/add/send", headers={"origin": ORIGIN})
        response = link.getresponse()
        return response.status, response.getheader("access-control-allow-origin")


def one_wrong_clock(binary, folder):
    with Site(preloading(binary, folder, MOVED_CLOCK, "_GNU_SOURCE"), folder) as site:
        first, second, wrong = nodes = site.cluster(3, "--replication", "2")
        site.register(first)
        add_once_and_in_a_week(first, "before")
        wait_until(lambda: leads(wrong), PATIENT, "it leads")
        wrong.shards = 2

        def is_overruled(how, direction):
            add_once_and_in_a_week(wrong, how)
            yield f"{how}: nothing runs early or twice", balances(wrong) == {1}
            stamped = ("select id from sys_invocation where modified_at > now() + interval '1 hour' "
                       "or created_at < now() - interval '1 hour'")
            yield f"{how}: no invocation has a wrong time", not sql(first, stamped)
            wait_until(lambda: f"{direction} the cluster's time" in site.ask(first, "cluster", "status")[1],
                       PATIENT, "the status names it")
            wait_until(lambda: leads(wrong) == 0, PATIENT, "it leads nothing")

        for node in nodes:
            node.kill()
        set_clock(wrong, 40 * DAY)
        start_all(nodes)
        yield from is_overruled("start", "ahead of")
        set_clock(wrong, 0)
        wait_until(lambda: leads(wrong), PATIENT, "it leads again with the right time")
        set_clock(wrong, -400 * DAY)
        yield from is_overruled("jump", "behind")

        second.kill()
        wrong.kill()
        set_clock(wrong, 40 * DAY)
        wrong.start()
        add_once_and_in_a_week(wrong, "one against one")
        yield "it takes the time of the only other node", balances(wrong) == {1}
        yield "no other clock is named", not any(log_says(first, "clock_wrong", f"name=n{n}") for n in (1, 2))


def restart_without_the_deciding_clock(binary, folder):
    with Site(preloading(binary, folder, MOVED_CLOCK, "_GNU_SOURCE"), folder) as site:
        first, slow, third = nodes = site.cluster(3, "--replication", "2")
        for node in nodes:
            node.kill()
            set_clock(node, -50 if node is slow else 0)
        first.launch()
        slow.launch()
        wait_until(lambda: log_says(first, "node.clock.undecided", "read=2") or log_says(first, "clock_wrong"),
                   PATIENT, "they compare their clocks")
        yield "the right clock is not overruled", not log_says(first, "clock_wrong")
        third.start()
        for node in nodes:
            set_clock(node, DAY)
        wait_until(lambda: metric(third, "perdure_clock_jumps_total"), PATIENT, "a jump of most clocks is reported")


def only_voter_starts_first(binary, folder):
    with Site(preloading(binary, folder, MOVED_CLOCK, "_GNU_SOURCE"), folder) as site:
        voter = site.node("--replication", "2")
        voter.shards = 2
        voter.start()
        second, third = (site.node("--join", f"127.0.0.1:{voter.ports['node']}", "--roles", "log,worker,ingress,admin")
                         for _ in range(2))
        start_all([second, third])
        site.register(voter)
        add_once_and_in_a_week(voter, "before")
        for node in (voter, second, third):
            node.kill()
        set_clock(voter, 60 * DAY)
        voter.start()
        status, body = request(voter, "ingress", "POST", "/Account/k0/add/send?delay=1s", 1)
        yield "it stamps no request", status == 503 and "its clock" in str(body)
        yield "a browser may send the request", from_browser(voter, "OPTIONS") == (200, ORIGIN)
        yield "and read the refusal", from_browser(voter, "POST") == (503, ORIGIN)
        second.launch()
        wait_until(lambda: log_says(second, "node.clock.undecided") or log_says(second, "clock_wrong"),
                   PATIENT, "the two compare their clocks")
        third.start()
        add_once_and_in_a_week(third, "after")
        yield "nothing runs early or twice", balances(third) == {1}


def single_server(binary, folder):
    with Site(preloading(binary, folder, MOVED_CLOCK, "_GNU_SOURCE"), folder) as site:
        node = site.node()
        set_clock(node, 0)
        node.start()
        set_clock(node, 40 * DAY)
        wait_until(lambda: log_says(node, "node.clock.jumped", "forward="), PATIENT, "it logs the jump")
        yield "it counts the jump", metric(node, "perdure_clock_jumps_total") == 1


if __name__ == "__main__":
    sys.exit(run(one_wrong_clock, restart_without_the_deciding_clock, only_voter_starts_first, single_server))
