//! TLS certificates for tests.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::harness::Missing;
use crate::servers::{Folder, Program};

/// A certificate authority in its own folder. Its certificates are valid for two days.
#[derive(Debug)]
pub struct Authority {
    openssl: Program,
    folder: Folder,
    /// How many revocation lists it has issued.
    lists: AtomicU32,
}

/// A certificate with its key, both in PEM.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Certificate {
    /// The file of the certificate.
    pub certificate: PathBuf,
    /// The file of its key.
    pub key: PathBuf,
}

/// The age and the format of a revocation list.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum ListKind {
    /// It is issued now.
    Current,
    /// It was issued years ago, and has not expired.
    Earlier,
    /// It has expired years ago.
    Expired,
    /// It is current, and has no extensions.
    Version1,
}

/// What `openssl ca` needs to revoke. Only a list with a number has version 2.
const REVOCATION: &str = "\
    [ca]\ndefault_ca = numbered\n\
    [numbered]\ndatabase = revoked\ndefault_md = sha256\ncrlnumber = number\n\
    [bare]\ndatabase = revoked\ndefault_md = sha256\n";
const AS_AUTHORITY: &str = "ca -config revocation -cert ca.pem -keyfile ca.key";

impl Authority {
    /// Creates an authority.
    ///
    /// # Errors
    /// [`Missing`], if this machine has no openssl.
    ///
    /// # Panics
    /// If openssl fails.
    pub fn new() -> Result<Self, Missing> {
        let authority = Self::without_key(Program::find("openssl")?);
        authority
            .run("req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem -days 2 -subj /CN=authority");
        Ok(authority)
    }

    /// Creates an authority that this one has certified.
    ///
    /// # Panics
    /// If openssl fails.
    #[must_use]
    pub fn intermediate(&self) -> Self {
        let (lower, folder) = (Self::without_key(self.openssl.clone()), self.folder.path().display());
        lower.write("extensions", "basicConstraints=critical,CA:true\nkeyUsage=keyCertSign,cRLSign\n");
        lower.run("req -newkey rsa:2048 -nodes -keyout ca.key -out ca.csr -subj /CN=intermediate");
        lower.run(&format!(
            "x509 -req -in ca.csr -CA {folder}/ca.pem -CAkey {folder}/ca.key -CAcreateserial \
             -out ca.pem -days 2 -extfile extensions"
        ));
        lower
    }

    /// The file with the certificate of the authority.
    #[must_use]
    pub fn certificate(&self) -> PathBuf {
        self.folder.path().join("ca.pem")
    }

    /// Issues a client and server certificate for `name`. `names` lists its alternative names, such
    /// as `IP:127.0.0.1,DNS:localhost`.
    ///
    /// # Panics
    /// If openssl fails.
    #[must_use]
    pub fn certify(&self, name: &str, names: &str) -> Certificate {
        let extensions = format!("subjectAltName={names}\nextendedKeyUsage=serverAuth,clientAuth\n");
        self.write("extensions", &extensions);
        self.run(&format!("req -newkey rsa:2048 -nodes -keyout {name}.key -out {name}.csr -subj /CN={name}"));
        self.run(&format!(
            "x509 -req -in {name}.csr -CA ca.pem -CAkey ca.key -CAcreateserial \
             -out {name}.pem -days 2 -extfile extensions"
        ));
        let file = |kind: &str| self.folder.path().join(format!("{name}.{kind}"));
        Certificate { certificate: file("pem"), key: file("key") }
    }

    /// Issues a certificate of X.509 version 1, which has no extensions.
    ///
    /// # Errors
    /// [`Missing`], if this openssl makes only version 3.
    ///
    /// # Panics
    /// If openssl fails.
    pub fn certify_in_version_1(&self, name: &str) -> Result<Certificate, Missing> {
        self.run(&format!("req -newkey rsa:2048 -nodes -keyout {name}.key -out {name}.csr -subj /CN={name}"));
        self.run(&format!(
            "x509 -req -in {name}.csr -CA ca.pem -CAkey ca.key -CAcreateserial -text -out {name}.pem"
        ));
        let file = |kind: &str| self.folder.path().join(format!("{name}.{kind}"));
        if !std::fs::read_to_string(file("pem")).unwrap().contains("Version: 1") {
            return Err(Missing::new("an openssl before 3.2, which makes certificates of version 1"));
        }
        Ok(Certificate { certificate: file("pem"), key: file("key") })
    }

    /// Adds a certificate to the revocation lists that are issued from now on.
    ///
    /// # Panics
    /// If openssl fails.
    pub fn revoke(&self, certificate: &Path) {
        self.run(&format!("{AS_AUTHORITY} -revoke {}", certificate.display()));
    }

    /// Issues a revocation list in a new file, and returns its path.
    ///
    /// # Panics
    /// If openssl fails.
    #[must_use]
    pub fn revocation_list(&self, kind: ListKind) -> PathBuf {
        let options = match kind {
            ListKind::Current => "-crldays 2",
            ListKind::Earlier => "-crldays 2 -crl_lastupdate 20200101000000Z",
            ListKind::Expired => "-crl_lastupdate 20200101000000Z -crl_nextupdate 20200102000000Z",
            ListKind::Version1 => "-crldays 2 -name bare",
        };
        let name = format!("{}.crl", self.lists.fetch_add(1, Ordering::Relaxed));
        self.run(&format!("{AS_AUTHORITY} -gencrl {options} -out {name}"));
        self.folder.path().join(name)
    }

    /// Gives the revocation lists in `folder` the names under which OpenSSL looks them up.
    ///
    /// # Panics
    /// If openssl fails.
    pub fn rehash(&self, folder: &Path) {
        self.run(&format!("rehash {}", folder.display()));
    }

    /// Writes a file beside the certificates, and returns its path.
    ///
    /// # Panics
    /// If the file cannot be written.
    pub fn write(&self, name: &str, content: &str) -> PathBuf {
        let path = self.folder.path().join(name);
        write(&path, content);
        path
    }

    fn without_key(openssl: Program) -> Self {
        let authority = Self { openssl, folder: Folder::new("tls"), lists: AtomicU32::new(0) };
        for (name, content) in [("revocation", REVOCATION), ("revoked", ""), ("number", "01\n")] {
            authority.write(name, content);
        }
        authority
    }

    fn run(&self, line: &str) {
        let mut openssl = Command::new(self.openssl.path());
        let output = openssl.current_dir(self.folder.path()).args(line.split(' ')).output();
        let is_done = output.as_ref().is_ok_and(|output| output.status.success());
        assert!(is_done, "openssl {line}: {output:?}");
    }
}

impl Certificate {
    /// Writes the certificate and then the key into one file, for programs that need this. Returns
    /// its path.
    ///
    /// # Panics
    /// If a file cannot be read or written.
    #[must_use]
    pub fn in_one_file(&self) -> PathBuf {
        let read = |path: &Path| match std::fs::read_to_string(path) {
            Ok(text) => text,
            Err(error) => panic!("read {}: {error}", path.display()),
        };
        let path = self.certificate.with_extension("both.pem");
        write(&path, &(read(&self.certificate) + &read(&self.key)));
        path
    }
}

fn write(path: &Path, content: &str) {
    if let Err(error) = std::fs::write(path, content) {
        panic!("write {}: {error}", path.display());
    }
}
