"""Kills the nodes of a cluster.Cluster with SIGKILL, one at a time, and restarts them."""
import random
import time


def leader_of_partition_0(cluster):
    status = cluster.status(cluster.nodes[0])
    names = {node["id"]: node["name"] for node in status["nodes"]}
    leaders = [names[replica["node"]] for replica in status["partitions"]
               if replica["id"] == 0 and replica["mode"] == "leader"]
    return next((node for node in cluster.nodes if f"n{node.number}" in leaders), None)


def kill_in_turn(cluster, seconds, seed=0):
    """Returns the number of kills, at least three, once the cluster is whole again.

    Every second victim leads partition 0, which grants the permits of cluster limits. Some victims restart at once,
    and others only after their partitions have new leaders.
    """
    chance = random.Random(f"{seed}.kills")
    until, kills = time.monotonic() + seconds, 0
    while kills < 3 or time.monotonic() < until:
        time.sleep(chance.uniform(0.3, 1.0))
        victim = (kills % 2 == 0 and leader_of_partition_0(cluster)) or chance.choice(cluster.nodes)
        victim.kill()
        kills += 1
        time.sleep(chance.choice([0, 0.2, 1.5]))
        victim.start()
        cluster.wait_whole()
    return kills
