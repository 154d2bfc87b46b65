//! `soak broker`: unpacks RabbitMQ with Erlang and a client, and runs the fault scenarios on it.

use std::path::{Path, PathBuf};

use crate::failure::Failure;
use crate::workspace::Workspace;
use crate::{setup, suite};

pub(crate) fn soak(workspace: &Workspace) -> Result<(), Failure> {
    setup::fetch(workspace, &["etcd"])?;
    let root = unpack(workspace)?;
    let pika = root.join("usr/lib/python3/dist-packages").display().to_string();
    let variables = [("HA_SOAK", "1"), ("HA_TEST_PIKA", &pika)];
    suite::soak(workspace, "hactl_scenarios", &variables, &["--test-threads", "1", "broker::"])
}

/// Adds `rabbitmq-server` to the tools, and returns the folder of the packages.
pub(crate) fn unpack(workspace: &Workspace) -> Result<PathBuf, Failure> {
    let root = setup::unpack(workspace, "rabbitmq", &[], &["python3-pika", "rabbitmq-server"], &["erlang-"])?;
    setup::write_script(&root.join("launchers/erl"), &erl(&root))?;
    setup::write_script(&workspace.target().join("tools/bin/rabbitmq-server"), &server(&root))?;
    Ok(root)
}

/// Debian's own `erl` runs only from the place where the package is installed.
fn erl(root: &Path) -> String {
    format!(
        "#!/bin/sh\nROOTDIR='{}/usr/lib/erlang'\nfor BINDIR in \"$ROOTDIR\"/erts-*/bin; do :; done\n\
         export ROOTDIR BINDIR EMU=beam PROGNAME=erl\nexec \"$BINDIR/erlexec\" \"$@\"\n",
        root.display()
    )
}

/// The broker would start `epmd` through Debian's `erl`, so the launcher starts it instead.
fn server(root: &Path) -> String {
    let root = root.display();
    format!(
        "#!/bin/sh\nPATH='{root}/launchers':$PATH\n'{root}/usr/lib/erlang/bin/epmd' -daemon\n\
         exec '{root}/usr/lib/rabbitmq/bin/rabbitmq-server' \"$@\"\n"
    )
}
