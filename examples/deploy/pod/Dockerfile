# Build it in a folder that has the package of `cargo xtask deb` and your program.
FROM debian:stable-slim
COPY hactl_*.deb /tmp/
RUN dpkg --install /tmp/hactl_*.deb && rm /tmp/hactl_*.deb
COPY bot /usr/local/bin/bot
USER 65534:65534
# Without a shell in between, hactl is process 1 and gets SIGTERM.
ENTRYPOINT ["hactl"]
