#!/bin/sh
# What an operator does with the package. It runs inside the new Debian, beside its systemd.
set -eu

step() { echo "== $*"; }
fail() {
    echo "failed: $*"
    journalctl --no-pager --lines 40 --unit 'hactl*' --unit store
    exit 1
}
holds() { "$@" || fail "$*"; }
soon() {
    for _ in $(seq 300); do
        ! "$@" 2>/dev/null || return 0
        sleep 0.2
    done
    fail "waited in vain for: $*"
}
files() { find /etc /usr /var/lib -xdev -not -path '/var/lib/dpkg/*' -not -path '/var/lib/systemd/*' | sort; }
main_process() { systemctl show --value --property MainPID "$1"; }
started() { [ "$(wc -l <"/srv/notes/$1")" -eq "$2" ]; }
last() { tail -n 1 "/srv/notes/$1" | cut -d ' ' -f "$2"; }
is_gone() { [ ! -e "/proc/$1" ]; }
is_ready() {
    bash -c 'exec 3<>/dev/tcp/127.0.0.1/9180; printf "GET /ready HTTP/1.0\r\n\r\n" >&3; grep -q " 200 " <&3'
}

systemctl is-system-running --wait >/dev/null || true
useradd --system keeper
useradd --system --groups keeper worker
install -d -m 1777 /srv/notes
install -d -o keeper /srv/store
cat >/srv/service <<'END'
#!/bin/sh
trap 'echo stopped >"/srv/notes/$1.end"; exit 0' TERM
echo "$$ $(id -un) $(id -Gn | tr ' ' ,) $HA_TOKEN" >>"/srv/notes/$1"
sleep 3600 & wait
END
chmod 755 /srv/service
files >/srv/before

step "it installs with nothing else, and starts nothing"
dpkg --install /opt/old.deb
holds [ "$(dpkg-query --showformat '${Depends}' --show hactl | sed 's/ ([^)]*)//')" = "libc6, libgcc-s1" ]
holds [ -z "$(dpkg --verify hactl)" ]
holds [ "$(systemctl is-active hactl)/$(systemctl is-enabled hactl)" = inactive/disabled ]
holds systemd-analyze verify --man=no hactl.service hactl@any.service hactl-crashes.service
holds zgrep -q partitions /usr/share/man/man1/hactl-run.1.gz
holds bash -c '. /usr/share/bash-completion/completions/hactl && complete -p hactl >/dev/null'

step "the example runs as root, and gives its commands another user"
sed -e 's|^url = .*|url = "local:///srv/root.db"|' -e 's|"nobody"|"worker"|' \
    -e 's|/usr/local/bin/|/srv/service |' /usr/share/doc/hactl/examples/hactl.toml >/etc/hactl.toml
holds hactl serve --check
holds systemctl enable --quiet --now hactl
soon started bot 1
soon started poller 8
soon is_ready
holds [ "$(last bot 2-3)" = "worker worker,keeper" ]

step "an instance runs under User=, with a control group for its command"
mkdir /etc/systemd/system/hactl@own.service.d
printf '[Service]\nUser=keeper\n' >/etc/systemd/system/hactl@own.service.d/user.conf
cat >/etc/hactl/own.toml <<'END'
[store]
url = "local:///srv/store/ha.db"
[[run]]
lead = "own"
restart = true
command = "/srv/service own"
END
holds systemctl enable --quiet --now hactl@own
soon started own 1
holds [ "$(last own 2)" = keeper ]
holds grep -q '/hactl@own.service/hactl-[0-9]' "/proc/$(last own 1)/cgroup"

step "systemd starts a killed hactl again, and ends a frozen one"
for blow in "2 KILL" "3 STOP"; do
    command=$(last own 1)
    kill "-${blow#* }" "$(main_process hactl@own)"
    soon started own "${blow% *}"
    holds is_gone "$command"
done

step "on a server, the unit of a killed hactl ends its session, and so does the watcher"
systemd-run --quiet --unit store /opt/etcd --data-dir /srv/etcd --listen-peer-urls http://127.0.0.1:2380 \
    --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
printf '[store]\nurl = "etcd://127.0.0.1"\nttl = "10m"\n[[run]]\nlead = "far"\ncommand = "/srv/service far"\n' \
    >/etc/hactl/far.toml
far() { hactl --config /etc/hactl/far.toml "$@"; }
has_crashed() { far crashes list | grep -q "$1"; }
is_watched() { grep -qsx "Pid:.$1" "/proc/$(main_process hactl-crashes)"/fdinfo/*; }
holds systemctl start hactl@far
soon started far 1
# With all three stopped, none can clean up after the others.
processes=$(cat /sys/fs/cgroup/system.slice/system-hactl.slice/hactl@far.service/cgroup.procs)
for signal in STOP KILL; do
    for process in $processes; do
        ! grep -qsx 'hactl\|ha-guard\|ha-keeper' "/proc/$process/comm" || kill "-$signal" "$process" || true
    done
done
soon has_crashed "/far "
soon started far 2
systemctl set-environment HA_CONFIG=/etc/hactl/far.toml
holds systemctl enable --quiet --now hactl-crashes
HA_NODE=alone hactl --config /etc/hactl/far.toml crashes watch &
soon is_watched $!
kill -KILL $!
soon has_crashed "alone/crash-watcher"
systemctl unset-environment HA_CONFIG
holds systemctl stop hactl@far
holds [ "$(far crashes list | wc -l)" -eq 3 ]
rm /etc/hactl/far.toml

step "an upgrade leaves the commands running"
old=$(main_process hactl)
dpkg --install /opt/new.deb | tee /srv/upgrade
holds grep -q "keep the old version" /srv/upgrade
holds [ "$(readlink "/proc/$old/exe")" != /usr/bin/hactl ]
holds kill -0 "$(last bot 1)" "$(last own 1)"
holds started poller 8

step "the old process still starts commands, and reloads"
kill -KILL "$(last bot 1)"
soon started bot 2
printf '[[run]]\nlead = "late"\ncommand = "/srv/service late"\n' >>/etc/hactl.toml
holds systemctl reload hactl
soon started late 1
holds [ "$(main_process hactl)" = "$old" ]

step "a restart stops the commands in good order, and brings the new version"
token=$(last bot 4)
holds systemctl restart hactl
holds [ -e /srv/notes/bot.end ]
soon started bot 3
soon started poller 16
holds [ "$(last bot 4)" -gt "$token" ]
holds [ "$(readlink "/proc/$(main_process hactl)/exe")" = /usr/bin/hactl ]

step "a removal stops all units, and a purge leaves only the operator's files"
rm -f /srv/notes/*.end
dpkg --remove hactl
for name in bot own poller; do
    holds is_gone "$(last $name 1)"
    holds [ -e "/srv/notes/$name.end" ]
done
holds [ -z "$(systemctl list-units --plain --no-legend --state active,failed 'hactl*')" ]
rm -r /etc/hactl.toml /etc/hactl/own.toml /etc/systemd/system/hactl@own.service.d
dpkg --purge hactl
files >/srv/after
holds diff /srv/before /srv/after
echo "passed: soak deb"
