"""Processes that run at the same time never get the same port."""
import contextlib
import pathlib
import subprocess
import sys
import unittest

# Together the processes take a third of all ports, so ports drawn at random would collide.
PROCESSES, PORTS_EACH = 8, 900
TAKER = f"from ports import free_port; print(*(free_port() for _ in range({PORTS_EACH})), flush=True); input()"


class PortsTest(unittest.TestCase):
    def test_no_port_is_given_twice(self):
        with contextlib.ExitStack() as stack:
            takers = [stack.enter_context(subprocess.Popen(
                [sys.executable, "-c", TAKER], cwd=pathlib.Path(__file__).parent, text=True, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE)) for _ in range(PROCESSES)]
            ports = [port for taker in takers for port in taker.stdout.readline().split()]
            for taker in takers:
                taker.communicate("\n")
        self.assertEqual(len(set(ports)), PROCESSES * PORTS_EACH)


if __name__ == "__main__":
    unittest.main()
