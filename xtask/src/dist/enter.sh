root=$1
shift
mkdir -p "$root/python" "$root/deb" "$root/usr/local" "$root/proc" "$root/dev" "$root/tmp"
cp -a "$SYSTEM/bin" "$SYSTEM/lib" "$root/python"
# Only the libraries of glibc, without its headers.
cp -aL "$SYSTEM/$PROCESSOR-conda-linux-gnu/sysroot/lib64" "$root/lib64"
ln -s lib64 "$root/lib"
cp "$WHEEL" "$root/tmp"
tar -xzf "$ARCHIVE" -C "$root/usr/local" --strip-components=1
dpkg-deb --extract "$DEB" "$root/deb"
dpkg-deb --field "$DEB" Depends >"$root/tmp/depends"

if [ -n "${EMULATOR:-}" ]; then
    # The registration is private to this user namespace. It matches the ELF header of the processor.
    # The flag P keeps the first argument, by which hactl recognizes its helper processes.
    mount -t binfmt_misc none "$root/proc"
    case $PROCESSOR in aarch64) machine='\xb7' ;; x86_64) machine='\x3e' ;; esac
    printf '%s' ":qemu:M:18:$machine"'\x00'"::$EMULATOR:FP" >"$root/proc/register"
fi
mount -t proc proc "$root/proc"
for device in null urandom; do
    touch "$root/dev/$device"
    mount --bind "/dev/$device" "$root/dev/$device"
done
exec env -i "$(command -v chroot || echo /usr/sbin/chroot)" "$root" "$@"
