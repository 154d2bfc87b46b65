//! `hactl render`, with real nginx and HAProxy.

use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::UnixDatagram;
use std::thread::sleep;
use std::time::Duration;

use ha::group::Profile;
use ha_conformance::Missing;
use ha_conformance::servers::{Address, Program, need};
use rustix::fs::{XattrFlags, getxattr, setxattr};
use rustix::process::Signal;

use crate::site::{Running, Site, now};

crate::scenarios! {
    nginx_follows_the_members_and_outlives_an_empty_group on BOTH needs ["nginx"],
    a_store_that_is_away_changes_no_file on ETCD,
    flapping_members_cause_few_reloads_and_the_right_files on BOTH,
    haproxy_never_gets_a_bad_file_and_other_files_go_on on BOTH needs ["haproxy"],
    a_failed_reload_is_taken_back_and_tried_again on BOTH,
    a_reload_that_a_crash_has_prevented_is_made_up_for on FILE,
    a_crash_undoes_only_what_it_has_left on FILE,
    neither_a_dry_run_nor_a_stop_puts_an_unverified_file_in_place on FILE,
    a_dry_run_shows_the_very_difference on BOTH,
    ten_nodes_never_reload_together on BOTH,
    modes_links_and_backups_are_kept on FILE,
    a_current_file_gets_its_mode_without_a_reload on FILE,
    a_current_file_gets_its_owner_or_the_refusal_names_a_remedy on FILE needs ["root", "setpriv"],
    a_file_keeps_its_access_list_and_attributes_and_inherits_none on FILE,
    a_destination_that_cannot_be_meant_is_refused on FILE,
    a_verification_can_have_the_extension_and_a_reload_has_no_file on FILE,
    a_reload_waits_for_a_unit_that_is_starting on FILE,
    an_edited_template_and_an_edited_file_are_reported on FILE,
    a_disk_that_hangs_does_not_starve_the_watchdog on FILE needs ["cc"],
    a_dead_disk_does_not_keep_the_turn on FILE needs ["cc"],
    a_dead_disk_does_not_outlast_a_second_stop on FILE needs ["cc"],
    a_new_owner_leaves_a_file_its_capabilities on FILE needs ["root"],
}

const QUICK: &str = "--settle 50ms --reload-every 0s";
const COUNTS: &str = "--reload 'sh -c \"echo >>reloads\"'";
const MEMBERS: &str = "{% for it in available('api') %}\n{{ it.address }}\n{% endfor %}\n";

fn member(site: &Site, node: &str, address: &str) -> Running {
    site.start(node, &format!("hactl run --join api --address '{address}'"))
}

fn get(address: SocketAddr) -> String {
    let mut answer = String::new();
    if let Ok(mut stream) = TcpStream::connect(address) {
        stream.set_read_timeout(Some(Duration::from_secs(5))).unwrap();
        stream.write_all(b"GET / HTTP/1.0\r\n\r\n").and_then(|()| stream.read_to_string(&mut answer)).ok();
    }
    answer
}

fn nginx_follows_the_members_and_outlives_an_empty_group(site: &Site) {
    let address = Address::free(&[8000, 8001, 8002]);
    let [front, one, two] = [8000, 8001, 8002].map(|port| address.port(port));
    let folders =
        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|it| format!("{it}_temp_path $SITE/{it};"));
    site.write(
        "nginx.conf",
        &format!(
            "daemon off; pid $SITE/nginx.pid; error_log stderr; events {{}}\n\
             http {{ access_log off; {} include $SITE/*.upstream;\n\
             server {{ listen {front}; location / {{ proxy_pass http://api; }} }}\n\
             server {{ listen {one}; return 200 one; }} server {{ listen {two}; return 200 two; }} }}\n",
            folders.concat()
        ),
    );
    site.write(
        "t",
        "upstream api {\n{% for it in available('api') %}\n  server {{ it.address | address }} weight={{ it.weight }};\n{% endfor %}\n}\n",
    );
    let nginx =
        format!("{} -e stderr -c {}", Program::find("nginx").unwrap(), site.path("nginx.conf").display());
    let mut hactl =
        site.start("lb", &format!("hactl render t:api.upstream {QUICK} --verify '{nginx} -t' -- {nginx}"));
    site.wait_for_text("lb.log", "has 0 available members");
    let mut first = member(site, "one", &one.to_string());
    site.wait("an answer of the first", || get(front).ends_with("one"));
    let good = site.read("api.upstream");

    let mut bad = site.start("bad", &format!("hactl run --join api --address {two} --weight 0"));
    site.wait_for_text("lb.log", "the new files are reverted");
    bad.signal(Signal::TERM);
    bad.code(site);
    fs::write(site.path("lb.log"), "").unwrap();
    first.signal(Signal::TERM);
    site.wait_for_text("lb.log", "has 0 available members");
    assert!(site.read("api.upstream") == good && get(front).ends_with("one"));

    let _second = member(site, "two", &two.to_string());
    site.wait("an answer of the second", || get(front).ends_with("two"));
    hactl.signal(Signal::TERM);
    assert_eq!(hactl.code(site), 0);
}

fn a_store_that_is_away_changes_no_file(site: &Site) {
    let (etcd, unchanged) = (site.etcd.as_ref().unwrap().member(0), "by hand\n");
    site.write("t", MEMBERS);
    site.write("out", unchanged);
    etcd.kill();
    site.fails("hactl --connect-timeout 1s render t:out --once", 3, "");
    let _hactl =
        site.start("lb", &format!("hactl --connect-timeout 3s render t:out {QUICK} {COUNTS} --min api=2"));
    site.wait_for_text("lb.log", "waiting for the store");
    etcd.start();
    let _one = member(site, "one", "1");
    site.wait_for_text("lb.log", "has 1 available members and needs 2");
    assert_eq!((site.read("out"), site.lines("reloads").len()), (unchanged.into(), 0));
    let _two = member(site, "two", "2");
    site.wait_for_text("reloads", "\n");

    // The members lose their sessions in this outage, and come back one by one.
    etcd.kill();
    site.wait_for_text("lb.log", "all files stay as they are");
    sleep(site.ttl());
    etcd.start();
    site.wait("both members", || site.ok("hactl status groups").matches(" ready").count() == 2);
    assert_eq!((site.read("out"), site.lines("reloads").len()), ("1\n2\n".into(), 1));
    let _three = member(site, "three", "3");
    site.wait_for_text("out", "3");
}

fn flapping_members_cause_few_reloads_and_the_right_files(site: &Site) {
    const EVERY: u64 = 3;
    site.write("t", MEMBERS);
    let files: Vec<String> = (0..20).map(|number| format!("out{number}")).collect();
    let pairs: String = files.iter().map(|file| format!("t:{file} ")).collect();
    let began = now();
    let _hactl = site
        .start("lb", &format!("hactl render {pairs} --settle 200ms..1s --reload-every {EVERY}s {COUNTS}"));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let _member = runtime.block_on(async {
        let node = ha::builder().ttl(Duration::from_secs(60)).connect(&site.url).await.unwrap();
        let member = node.group("api").unwrap().join(Profile::new().address("0")).await.unwrap();
        for change in 1..=1_000 {
            member.update(|profile| profile.address(change.to_string())).await.unwrap();
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        (node, member)
    });
    site.wait("the last state", || files.iter().all(|file| site.read(file) == "1000\n"));
    let reloads = site.lines("reloads").len() as u64;
    assert!(
        reloads > 0 && reloads <= 1 + began.elapsed().as_secs() / EVERY,
        "{reloads} in {:?}",
        began.elapsed()
    );
}

fn haproxy_never_gets_a_bad_file_and_other_files_go_on(site: &Site) {
    let address = Address::free(&[8000]);
    let front = address.port(8000);
    let timeouts = "defaults\n mode http\n timeout client 5s\n timeout server 5s\n timeout connect 5s\n";
    let answer = "http-request return status {{ get('c', 'status') }}";
    site.write("t", &format!("{timeouts}frontend f\n bind {front}\n {answer}\n"));
    site.write("u", &format!("{timeouts}frontend g\n bind {front}\n# {{{{ get('c', 'status') }}}}\n"));
    let haproxy = Program::find("haproxy").unwrap();
    let flags = format!("{QUICK} --verify '{haproxy} -c -q -f {{file}}' --signal USR2");
    site.ok("hactl store put c status 201");
    let _hactl = site
        .start("lb", &format!("hactl render t:main.cfg u:other.cfg {flags} -- {haproxy} -W -db -f main.cfg"));
    site.wait("the first answer", || get(front).contains(" 201 "));
    let good = site.read("main.cfg");

    site.ok("hactl store put c status rubbish");
    site.wait_for_text("other.cfg", "rubbish");
    site.wait_for_text("lb.log", "main.cfg stays as it is");
    assert_eq!(site.read("main.cfg"), good);
    site.wait("the same answer", || get(front).contains(" 201 "));
    // HAProxy drops a signal that comes while it reloads.
    site.wait_for_text("lb.log", "Former worker");
    site.ok("hactl store put c status 202");
    site.wait("the next answer", || get(front).contains(" 202 "));
}

fn a_failed_reload_is_taken_back_and_tried_again(site: &Site) {
    site.write("t", "{{ get('c', 'k') }}\n");
    site.write("out", "old\n");
    site.ok("hactl store put c k new");
    site.fails("hactl render t:out t:second --once --reload false", 1, "reverted");
    assert!(site.read("out") == "old\n" && !site.path("second").exists());
    let _hactl = site
        .start("lb", &format!("hactl render t:out {QUICK} --reload 'sh -c \"test -e up && cp out loaded\"'"));
    site.wait_for_text("lb.log", "reverted");
    site.write("up", "");
    site.wait_for_text("loaded", "new");
    site.fails("hactl render t:kept --once --keep --reload false", 1, "are kept");
    site.fails("hactl render t:kept --once --keep --reload false", 1, "are kept");
    site.ok("hactl store delete c k");
    site.run("hactl render t:kept --once");
    assert_eq!(site.read("kept"), "new\n");
}

fn a_reload_that_a_crash_has_prevented_is_made_up_for(site: &Site) {
    site.write("t", "new\n");
    site.write("out", "old\n");
    let output = site.run("hactl render t:out --once --reload 'sh -c \"kill -9 $PPID\"'");
    assert!(!output.status.success() && site.read("out") == "new\n");
    site.ok("hactl render t:out --once --reload 'cp out loaded'");
    assert_eq!(site.read("loaded"), "new\n");
    site.ok("hactl render t:out --once --reload false");
    assert!(!site.ok("ls -A").contains(".hactl-"));
}

fn a_dry_run_shows_the_very_difference(site: &Site) {
    site.write("t", "\u{feff}a\n{% for name, value in list('c') | items %}\n{{ name }}={{ value }}\n{% endfor %}\n{{ node }} {{ env('X') }}");
    site.write("out", "a\nb\n");
    site.ok("hactl store put c k '{{ v }}'");
    let shown = site.ok(&format!("X=x hactl render t:out --dry-run {COUNTS}"));
    assert!(site.read("out") == "a\nb\n" && site.read("reloads").is_empty());
    site.ok("cp out before");
    site.ok("X=x hactl render t:out --once");
    assert_eq!(site.read("out"), "a\nk={{ v }}\noperator x");
    let applied = crate::site::text(&site.run("diff -u before out").stdout);
    assert_eq!(shown.lines().skip(2).collect::<Vec<_>>(), applied.lines().skip(2).collect::<Vec<_>>());
    assert_eq!(site.ok("X=x hactl render t:out --dry-run"), "");
}

fn ten_nodes_never_reload_together(site: &Site) {
    site.write("t", "text\n");
    site.write("reload", "flock -n turn sleep 0.2 && echo >>reloads || echo overlap >>journal\n");
    let line = |number| {
        format!("hactl --ttl 60s render t:out{number} --once --one-at-a-time lb --reload 'sh reload'")
    };
    let nodes: Vec<_> = (0..10).map(|number| site.start(&format!("n{number}"), &line(number))).collect();
    nodes.into_iter().for_each(|mut node| assert_eq!(node.code(site), 0));
    assert!(site.read("journal").is_empty(), "unsafe: two nodes reloaded at once");
    assert_eq!(site.lines("reloads").len(), 10);
}

fn modes_links_and_backups_are_kept(site: &Site) {
    let file = || fs::metadata(site.path("real")).unwrap();
    site.write("t", "{{ env('X') }}\n");
    site.write("real", "0\n");
    fs::set_permissions(site.path("real"), fs::Permissions::from_mode(0o640)).unwrap();
    site.ok("ln -s real link");
    site.ok("X=1 hactl render t:link --once --backup");
    assert!(site.path("link").is_symlink() && file().mode() & 0o777 == 0o640);
    assert_eq!((site.read("real"), site.read("real.bak")), ("1\n".into(), "0\n".into()));
    let inode = file().ino();
    site.ok("X=2 hactl render t:real --once --in-place --mode 0600");
    assert_eq!((file().ino(), file().mode() & 0o777, site.read("real")), (inode, 0o600, "2\n".into()));
    site.fails("X= hactl render t:real --once", 1, "--allow-empty");
    assert_eq!(site.read("real"), "2\n");
}

fn a_crash_undoes_only_what_it_has_left(site: &Site) {
    site.write("t", "{{ env('X') }}");
    site.write("out", "old");
    let crash = "X=bad hactl render t:out --once --verify 'sh -c \"kill -9 $PPID\"'";
    let without_store = "hactl --url local:///dev/null/store --connect-timeout 1s render t:out --once";
    site.run(crash);
    assert_eq!(site.read("out"), "bad");
    site.run(without_store);
    assert_eq!(site.read("out"), "old");
    site.run(crash);
    site.write("out", "mended by hand");
    site.run(without_store);
    assert_eq!(site.read("out"), "mended by hand");
}

fn neither_a_dry_run_nor_a_stop_puts_an_unverified_file_in_place(site: &Site) {
    site.write("t", "{{ env('X') }}");
    site.write("verify", "echo >>verifying; until [ -e go ]; do sleep 0.1; done; rm go; grep -q good $1\n");
    let mut real = site.start("a", "X=good hactl render t:out --once --verify 'sh verify {file}'");
    site.wait_for_text("verifying", "\n");
    site.fails("X=bad hactl render t:out --dry-run --verify 'grep -q good {file}'", 1, "stays as it is");
    site.write("go", "");
    assert_eq!((real.code(site), site.read("out")), (0, "good".into()));

    let mut stopped = site.start("a", "X=bad hactl render t:out --once --verify 'sh verify out'");
    site.wait_for_text("verifying", "\n\n");
    site.fails("X=other hactl render t:out --once", 7, "another hactl");
    stopped.signal(Signal::TERM);
    site.write("go", "");
    assert_eq!((stopped.code(site), site.read("out")), (1, "good".into()));
}

fn a_current_file_gets_its_mode_without_a_reload(site: &Site) {
    let mode = |name| fs::metadata(site.path(name)).unwrap().mode() & 0o7777;
    site.write("t", "secret\n");
    site.write("out", "older secret\n");
    site.ok("hactl render t:out --once --backup --mode 0644");
    assert!(
        site.ok("hactl render t:out --dry-run --mode 0600").starts_with("old mode 0644\nnew mode 0600\n--- ")
    );
    assert_eq!(mode("out"), 0o644);
    site.ok("hactl render t:out --once --backup --mode 0600 --reload false");
    assert_eq!((mode("out"), mode("out.bak")), (0o600, 0o600));
    assert_eq!(site.ok("hactl render t:out --dry-run --mode 0600"), "");
}

fn a_current_file_gets_its_owner_or_the_refusal_names_a_remedy(site: &Site) {
    let file = || fs::metadata(site.path("out")).map(|it| (it.uid(), it.gid(), it.mode() & 0o7777)).unwrap();
    site.write("t", "{{ env('X') }}");
    site.ok("X=1 hactl render t:out --once --owner 0:0 --mode 4750");
    assert!(
        site.ok("X=1 hactl render t:out --dry-run --owner 7").starts_with("old owner 0:0\nnew owner 7:0\n")
    );
    site.ok("X=1 hactl render t:out --once --owner 7:8");
    assert_eq!(file(), (7, 8, 0o4750));
    let limited = "X=2 setpriv --bounding-set=-chown,-fsetid --inh-caps=-all hactl render t:out --once";
    site.fails(limited, 7, "add --in-place");
    site.ok(&format!("{limited} --in-place"));
    assert_eq!((file(), site.read("out")), ((7, 8, 0o4750), "2".into()));
}

fn a_file_keeps_its_access_list_and_attributes_and_inherits_none(site: &Site) {
    const ACCESS: &str = "system.posix_acl_access";
    // The kernel's encoding of `user::rw-, user:ID:r--, group::---, mask::r--, other::---`.
    let list = |user: u32| {
        let entries = [(0x01, 6, !0), (0x02, 4, user), (0x04, 0, !0), (0x10, 4, !0), (0x20, 0, !0)];
        let words =
            entries.into_iter().flat_map(|(tag, rights, id): (u32, u32, u32)| [tag | rights << 16, id]);
        [2].into_iter().chain(words).flat_map(u32::to_le_bytes).collect::<Vec<u8>>()
    };
    let set = |file: &str, name: &str, value: &[u8]| {
        let set = setxattr(site.path(file), name, value, XattrFlags::empty());
        need(set.map_err(|error| Missing::new(format!("the temporary folder takes no {name}: {error}"))));
    };
    let get = |file: &str, name: &str| {
        let mut value = [0; 256];
        getxattr(site.path(file), name, &mut value[..]).ok().map(|length| value[..length].to_vec())
    };
    fs::create_dir(site.path("etc")).unwrap();
    for name in ["t", "etc/listed", "etc/plain"] {
        site.write(name, name);
    }
    set("etc/listed", ACCESS, &list(4_000));
    set("etc/listed", "user.origin", b"\xff");
    set("etc", "system.posix_acl_default", &list(4_001));
    for flags in ["--reload false", "--backup"] {
        site.run(&format!("hactl render t:etc/listed t:etc/plain --once {flags}"));
        assert_eq!((get("etc/listed", ACCESS), get("etc/plain", ACCESS)), (Some(list(4_000)), None));
        assert_eq!(get("etc/listed", "user.origin").unwrap(), b"\xff");
    }
    assert_eq!((site.read("etc/listed"), get("etc/listed.bak", ACCESS)), ("t".into(), Some(list(4_000))));
}

fn a_destination_that_cannot_be_meant_is_refused(site: &Site) {
    site.write("t", "{% include 'part' %}");
    site.write("part", "{{ node }}");
    site.ok("sh -c 'ln -s t link && ln t hard'");
    for files in ["t:t", "t:./link", "link:t", "t:hard --in-place"] {
        site.fails(&format!("hactl render --once {files}"), 2, "the template itself");
    }
    site.fails("hactl render --once t:part", 2, "a part of its own template");
    site.fails("hactl render --once 't:out:service nginx reload'", 2, "use --reload");
    site.fails("hactl render --once t:-", 2, "use --dry-run");
    assert!(site.read("t").contains("include") && site.read("part") == "{{ node }}");
    site.fails("hactl render --once t:db:80.conf", 0, "is taken as the name of a file");
    assert_eq!(site.read("db:80.conf"), "operator");
}

fn a_verification_can_have_the_extension_and_a_reload_has_no_file(site: &Site) {
    site.write("t", "text");
    site.fails("hactl render t:a.yml --once --verify 'ls {file.ext}'", 0, ".yml\n");
    let said = site.fails(
        "hactl render t:b.yml --once --verify 'ls {file}' --reload 'true {file}'",
        0,
        "the path itself",
    );
    assert!(!said.contains(".yml\n") && !site.ok("ls -A").contains(".hactl-"), "{said}");
}

fn a_reload_waits_for_a_unit_that_is_starting(site: &Site) {
    // Like systemd, it drops the reload of a unit that is not active.
    let systemctl = "#!/bin/sh\ncase $1 in show) cat state; echo >>asked;; *) ! grep -q =active state || cp out loaded;; esac\n";
    site.write("script", systemctl);
    site.ok("install -D script bin/systemctl");
    let render =
        |flags: &str| format!("sh -c 'PATH=bin:$PATH exec hactl render t:out --once --unit a {flags}'");
    site.write("t", "new");
    site.write("state", "ActiveState=activating\n");
    site.fails(&render("--timeout 100ms"), 1, "a is still starting");
    assert_eq!(site.read("out"), "new");

    let waiting = || {
        site.write("asked", "");
        let hactl = site.start("lb", &render(""));
        site.wait_for_text("asked", "\n");
        hactl
    };
    let mut stopped = waiting();
    stopped.signal(Signal::TERM);
    assert_eq!(stopped.code(site), 1);
    let mut patient = waiting();
    site.write("state", "ActiveState=active\n");
    assert_eq!((patient.code(site), site.read("loaded")), (0, "new".into()));
}

fn an_edited_template_and_an_edited_file_are_reported(site: &Site) {
    site.write("t", "one");
    let mut hactl = site.start("lb", &format!("hactl render t:out {QUICK}"));
    site.wait_for_text("out", "one");
    site.write("t", "two");
    site.wait_for_text("lb.log", " t has changed");
    site.write("out", "by hand");
    site.wait_for_text("lb.log", " out has changed");
    assert_eq!(site.read("out"), "by hand");
    hactl.signal(Signal::HUP);
    site.wait_for_text("out", "two");
}

/// A preload library that blocks `fsync` of files under `slow` until the file `hangs` is removed.
const SLOW_DISK: &str = r#"
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
int fsync(int file) {
    char name[32], target[4096] = {0};
    sprintf(name, "/proc/self/fd/%d", file);
    if (readlink(name, target, sizeof target - 1) < 0 || !strstr(target, "/slow")) return 0;
    close(creat("hangs", 0600));
    while (access("hangs", F_OK) == 0) usleep(5000);
    return 0;
}
"#;

fn a_disk_that_hangs_does_not_starve_the_watchdog(site: &Site) {
    site.write("disk.c", SLOW_DISK);
    site.ok("sh -c 'cc -shared -fPIC -o disk.so disk.c && mkdir slow && mkfifo pipe'");
    site.write("t", "new");
    site.write("slow/out", "old");
    site.write(
        "hactl.toml",
        "[[render]]\nsource = 't'\ndestination = 'slow/out'\nreload = 'false'\nreload_every = '1h'",
    );
    let systemd = UnixDatagram::bind(site.path("notify")).unwrap();
    systemd.set_nonblocking(true).unwrap();
    let is_fed = || {
        let mut message = [0; 4096];
        let receive = || systemd.recv(&mut message).ok().map(|length| &message[..length] == b"WATCHDOG=1");
        std::iter::from_fn(receive).filter(|is_food| *is_food).count() > 0
    };
    // The first watchdog pings may predate the disk hang.
    let lives = || (0..3).for_each(|_| site.wait("a sign of life", is_fed));
    let variables =
        format!("LD_PRELOAD=./disk.so WATCHDOG_USEC=60000 NOTIFY_SOCKET={}", site.path("notify").display());
    let mut hactl = site.start("lb", &format!("{variables} hactl serve"));
    let mut hangs = 0;
    site.wait("the failed reload", || {
        if is_fed() && site.path("hangs").exists() {
            lives();
            fs::remove_file(site.path("hangs")).unwrap();
            hangs += 1;
        }
        site.read("lb.log").contains("reverted")
    });
    assert!(hangs >= 5 && site.read("slow/out") == "old", "{hangs}");

    // Make the next read of the settings file hang.
    fs::rename(site.path("pipe"), site.path("hactl.toml")).unwrap();
    hactl.signal(Signal::HUP);
    let mut writer = None;
    site.wait("the read", || {
        let flags = rustix::fs::OFlags::WRONLY | rustix::fs::OFlags::NONBLOCK;
        writer = rustix::fs::open(site.path("hactl.toml"), flags, rustix::fs::Mode::empty()).ok();
        is_fed();
        writer.is_some()
    });
    lives();
}

/// Starts `serve` with a table that has `fields`, and waits until its disk hangs.
fn serve_on_a_dead_disk(site: &Site, ttl: &str, fields: &str) -> Running {
    site.write("disk.c", SLOW_DISK);
    site.ok("sh -c 'cc -shared -fPIC -o disk.so disk.c && mkdir slow'");
    site.write("t", "new");
    site.write("a.toml", &format!("[[render]]\nsource = 't'\ndestination = 'slow/out'\n{fields}"));
    let hactl = site.start("a", &format!("LD_PRELOAD=./disk.so hactl --ttl {ttl} serve -c a.toml"));
    site.wait("the disk", || site.path("hangs").exists());
    hactl
}

fn a_dead_disk_does_not_keep_the_turn(site: &Site) {
    let mut hung = serve_on_a_dead_disk(site, "2s", "reload = 'true'\none_at_a_time = 'turn'");
    assert_eq!(hung.code(site), 125);
    let mut next = site.start("b", "hactl render --once t:out --reload true --one-at-a-time turn");
    assert_eq!((next.code(site), site.read("out")), (0, "new".into()));
}

fn a_dead_disk_does_not_outlast_a_second_stop(site: &Site) {
    let mut hung = serve_on_a_dead_disk(site, "60s", "");
    hung.signal(Signal::TERM);
    hung.signal(Signal::INT);
    assert_eq!(hung.code(site), 125);
}

fn a_new_owner_leaves_a_file_its_capabilities(site: &Site) {
    // Revision 2, with CAP_NET_BIND_SERVICE permitted.
    let (name, capability) =
        ("security.capability", [0x0200_0000_u32, 1 << 10, 0, 0, 0].map(u32::to_le_bytes));
    site.write("t", "new");
    for (file, text, flags) in [("current", "new", ""), ("outdated", "old", "--in-place")] {
        site.write(file, text);
        setxattr(site.path(file), name, capability.as_flattened(), XattrFlags::empty()).unwrap();
        site.ok(&format!("hactl render --once t:{file} --owner 1:1 {flags}"));
        assert_eq!(fs::metadata(site.path(file)).unwrap().uid(), 1);
        assert_eq!(getxattr(site.path(file), name, &mut [0; 64][..]), Ok(20), "{file}");
    }
}
