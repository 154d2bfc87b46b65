//! A wall clock that a test can step while the server runs.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::harness::Missing;
use crate::servers::Program;

const SOURCE: &str = include_str!("clock.c");

/// The compiled `clock.c`. Preloading it gives a server its own wall clock.
#[derive(Clone, Debug)]
pub(super) struct Clocks {
    library: PathBuf,
}

impl Clocks {
    /// Compiles the library in `folder`.
    ///
    /// # Errors
    /// [`Missing`], if there is no C compiler.
    pub(super) fn new(folder: &Path) -> Result<Self, Missing> {
        let compiler = Program::find("cc")?;
        let (source, library) = (folder.join("clock.c"), folder.join("clock.so"));
        let built = fs::write(&source, SOURCE).and_then(|()| {
            let mut command = Command::new(compiler.path());
            command.args(["-shared", "-fPIC", "-O1", "-o"]).arg(&library).arg(&source).output()
        });
        match built {
            Ok(output) if output.status.success() => Ok(Self { library }),
            other => panic!("build {}: {other:?}", library.display()),
        }
    }

    /// Creates the clock of one server, with no offset.
    pub(super) fn clock(&self, file: PathBuf) -> Clock {
        let clock = Clock { library: self.library.clone(), file };
        clock.set_ahead(0);
        clock
    }
}

/// The wall clock of one server.
#[derive(Debug)]
pub(super) struct Clock {
    library: PathBuf,
    file: PathBuf,
}

impl Clock {
    /// The environment variables that give a program this clock.
    pub(super) fn variables(&self) -> [String; 2] {
        [format!("LD_PRELOAD={}", self.library.display()), format!("HA_TEST_CLOCK={}", self.file.display())]
    }

    /// Sets the clock `micros` microseconds ahead of the real time.
    pub(super) fn set_ahead(&self, micros: i64) {
        use std::os::unix::fs::FileExt;
        // Writes in place, because the server has mapped the file into its memory.
        let file = fs::File::options().create(true).truncate(false).write(true).open(&self.file);
        let written = file.and_then(|file| file.write_all_at(&micros.to_ne_bytes(), 0));
        if let Err(error) = written {
            panic!("set the clock in {}: {error}", self.file.display());
        }
    }
}
