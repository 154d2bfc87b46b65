#!/bin/sh
# boot.sh ROOT: process 1 of new namespaces becomes the systemd of ROOT.
# That systemd gets no device, and can change neither the kernel's settings nor the clock.
set -eu
mount --bind "$1" "$1"
cd "$1"
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
for device in full null random urandom zero; do
    cp -a "/dev/$device" dev/
done
mkdir run/outside
pivot_root . run/outside
umount --lazy /run/outside
dropped=-mknod,-sys_boot,-sys_module,-sys_rawio,-sys_time,-syslog,-audit_control,-audit_read
exec setpriv --bounding-set $dropped env -i container=soak /lib/systemd/systemd </dev/null >/dev/null 2>&1
