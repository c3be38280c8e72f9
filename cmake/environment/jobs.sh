# shellcheck shell=bash
# How many jobs fit this machine and the cgroup of this process, in version 1 or 2.
# ROOT is empty, except in tests.

bytes_per_compiler=$((1536 << 20))

# A limit may be set on the cgroup or on any of its ancestors.
cgroup_directories() { # ROOT
  local controllers path
  [ -r "$1/proc/self/cgroup" ] || return 0
  while IFS=: read -r _ controllers path; do
    path=${path%/}/
    while [ -n "$path" ]; do
      path=${path%/*}
      echo "$1/sys/fs/cgroup/$controllers$path"
    done
  done <"$1/proc/self/cgroup"
}

usable_cores() { # ROOT CORES
  local cores=$2 directory quota period
  while read -r directory; do
    read -r -d '' quota period < <(cat "$directory"/cpu.{max,cfs_quota_us,cfs_period_us} 2>/dev/null) || true
    if [[ $quota =~ ^[0-9]+$ ]] && ((quota < cores * period)); then cores=$(((quota + period - 1) / period)); fi
  done < <(cgroup_directories "$1")
  echo "$cores"
}

compilers_that_fit() { # ROOT CORES
  local bytes=$(($2 * bytes_per_compiler)) available directory limit used
  available=$(sed -n 's/^MemAvailable: *\([0-9]*\) kB/\1/p' "$1/proc/meminfo" 2>/dev/null) || true
  if [ -n "$available" ] && ((available * 1024 < bytes)); then bytes=$((available * 1024)); fi
  while read -r directory; do
    # The page cache does not count as used: the kernel gives it up.
    used=$(sed -nE 's/^(anon|total_rss) //p' "$directory/memory.stat" 2>/dev/null) || true
    while read -r limit; do
      if [[ $limit =~ ^[0-9]+$ ]] && ((limit - used < bytes)); then bytes=$((limit - used)); fi
    done < <(cat "$directory"/memory.{max,high,limit_in_bytes} 2>/dev/null)
  done < <(cgroup_directories "$1")
  echo $((bytes < bytes_per_compiler ? 1 : bytes / bytes_per_compiler))
}
