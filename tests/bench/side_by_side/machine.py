"""What the machine and its processes used: counters of /proc and /sys, of Linux."""
import os

TICK = os.sysconf("SC_CLK_TCK")


def description():
    with open("/proc/cpuinfo") as file:
        model = next((line.split(":", 1)[1].strip() for line in file if line.startswith("model name")), os.uname().machine)
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / (1 << 30)
    return f"{len(os.sched_getaffinity(0))} cores ({model}), {memory:.0f} GiB of memory"


def tree(pid):
    """The process and its descendants."""
    found, todo = [], [pid]
    while todo:
        process = todo.pop()
        found.append(process)
        try:
            for thread in os.listdir(f"/proc/{process}/task"):
                with open(f"/proc/{process}/task/{thread}/children") as file:
                    todo += [int(child) for child in file.read().split()]
        except OSError:
            pass  # it ended meanwhile
    return found


def words_of_stat(path):
    """The fields behind the name, which may hold blanks itself."""
    with open(path) as file:
        name, rest = file.read().split("(", 1)[1].rsplit(")", 1)
    return name, rest.split()


def cpu_seconds(pid):
    """(user, system) of the whole tree."""
    user = system = 0
    for process in tree(pid):
        try:
            words = words_of_stat(f"/proc/{process}/stat")[1]
        except OSError:
            continue
        user += int(words[11])
        system += int(words[12])
    return user / TICK, system / TICK


def sum_of(pid, file_name, field):
    total = 0
    for process in tree(pid):
        try:
            with open(f"/proc/{process}/{file_name}") as file:
                total += sum(int(line.split()[1]) for line in file if line.startswith(field + ":"))
        except OSError:
            pass
    return total


def resident_mb(pid):
    return sum_of(pid, "status", "VmRSS") / 1024


def peak_mb(pid):
    return sum_of(pid, "status", "VmHWM") / 1024


def reset_peak(pid):
    for process in tree(pid):
        try:
            with open(f"/proc/{process}/clear_refs", "w") as file:
                file.write("5")
        except OSError:
            pass


def written_bytes(pid):
    return sum_of(pid, "io", "write_bytes")


def flushes(folder):
    """Flush requests to the disk below the folder, of everybody; 0 where that is not counted."""
    try:
        device = os.stat(folder).st_dev
        with open(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat") as file:
            return int(file.read().split()[15])
    except (OSError, IndexError):
        return 0


def busy_seconds():
    """Of all cores together, whoever used them."""
    with open("/proc/stat") as file:
        user, nice, system, _idle, _wait, irq, softirq, steal = map(int, file.readline().split()[1:9])
    return (user + nice + system + irq + softirq + steal) / TICK


def threads(pid):
    """(name, CPU seconds, context switches) by thread."""
    found = {}
    for process in tree(pid):
        for thread in os.listdir(f"/proc/{process}/task"):
            folder = f"/proc/{process}/task/{thread}"
            try:
                name = words_of_stat(f"{folder}/stat")[0]
                with open(f"{folder}/schedstat") as file:
                    seconds = int(file.read().split()[0]) / 1e9
                with open(f"{folder}/status") as file:
                    switches = sum(int(line.split()[1]) for line in file if "ctxt_switches" in line)
            except OSError:
                continue
            found[thread] = (name, seconds, switches)
    return found
