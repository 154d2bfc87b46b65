#!/bin/sh
# soak.sh ROOT PACKAGE NEWER-PACKAGE ETCD: boots a copy of the Debian in ROOT, and runs trial.sh in it.
set -eu
here=$(dirname "$0")
unified=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)
group=$unified$(sed -n 's/^0:://p' /proc/self/cgroup)/hactl-soak-$$
copy=$(mktemp -d "$1-copy.XXXXXX")
outer=

finish() {
    # The death of process 1 ends all other processes of its namespace.
    [ -z "$outer" ] || { kill -KILL "$outer"; wait "$outer"; } 2>/dev/null || true
    for _ in $(seq 100); do
        find "$group" -depth -type d -exec rmdir {} + 2>/dev/null && break
        sleep 0.1
    done
    rm -rf --one-file-system "$copy"
}
trap finish EXIT
trap 'exit 1' INT TERM

cp -a "$1/." "$copy"
cp "$2" "$copy/opt/old.deb"
cp "$3" "$copy/opt/new.deb"
cp "$4" "$copy/opt/etcd"
cp "$here/trial.sh" "$copy/opt/"
mkdir "$group"
sh -c 'echo 0 >"$0/cgroup.procs" && exec "$@"' "$group" \
    unshare --cgroup --ipc --mount --net --pid --uts --fork --kill-child sh "$here/boot.sh" "$copy" &
outer=$!

for _ in $(seq 600); do
    first=$(tr -d ' ' <"/proc/$outer/task/$outer/children")
    if grep -qsx systemd "/proc/$first/comm" && [ -S "/proc/$first/root/run/systemd/private" ]; then
        break
    fi
    sleep 0.1
done
# A process that is outside of the container's control group looks foreign to its systemd.
mkdir "$group/trial"
sh -c 'echo 0 >"$0/cgroup.procs" && exec "$@"' "$group/trial" \
    timeout 15m nsenter --target "$first" --all env -i PATH=/usr/sbin:/usr/bin sh /opt/trial.sh
