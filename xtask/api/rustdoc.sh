#!/bin/sh
# Stands in for rustdoc: writes the pages of a crate, and those of a library also as JSON.
#
# JSON is an unstable output. Only this process gets RUSTC_BOOTSTRAP: build scripts watch that
# variable, so cargo would compile their crates again if it had it.
rustdoc "$@" || exit
case " $* " in
*" --crate-type lib "*) RUSTC_BOOTSTRAP=1 exec rustdoc "$@" -Z unstable-options --output-format json ;;
esac
