#!/usr/bin/env bash
# The installation and build steps of deploy/test: steps.sh FUNCTION [ARGUMENT...]
set -euo pipefail
# shellcheck source=deploy/lib/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/lib/common.sh"

is_debian_12() {
    [ "$(debian_suite)" = bookworm ]
}

# unpack_packages NAME PACKAGE...: unpacks Debian packages into .build-tools/NAME without installing them.
unpack_packages() {
    local place=$tools/$1 package
    shift
    say "Unpacking $1 into ${place#"$root"/}"
    rm -rf "$place" "$place.new"
    mkdir -p "$place.new"
    cd "$place.new"
    if ! apt-get download -q "$@"; then
        say "The package lists are missing or out of date"
        as_root apt-get update -q
        apt-get download -q "$@"
    fi
    for package in *.deb; do dpkg-deb -x "$package" .; done
    rm ./*.deb
    cd "$root"
    mv "$place.new" "$place"
}

# Installing Debian 12's package would start a Prometheus server.
install_promtool() {
    if [ -x "$tools/prometheus/usr/bin/promtool" ] || command -v promtool >/dev/null; then return; fi
    if is_debian_12; then unpack_packages prometheus prometheus; else unpack_packages prometheus promtool; fi
}

install_minio() {
    [ -n "${BUSBAR_MINIO:-}" ] || install_from_conda minio minio-server=2025.01.20.14.49.07
}

install_seaweedfs() {
    [ -n "${BUSBAR_SEAWEEDFS:-}" ] || install_from_conda weed seaweedfs=4.18
}

install_vault() {
    [ -n "${BUSBAR_VAULT:-}" ] || install_from_conda vault vault=2.0.1
}

install_kubernetes() {
    install_from_conda kube-apiserver kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16
}

# Debian 12's ESLint predates the console's syntax.
install_web_linters() {
    command -v node >/dev/null || install_packages nodejs
    [ -d "$tools/typescript" ] || unpack_packages typescript node-typescript
    install_from_conda biome biome=2.4.10
}

install_function_tools() {
    install_packages bubblewrap passt
    command -v node >/dev/null || install_packages nodejs
}

# This package does not replace the init system, and a minimal system lacks it.
install_systemd_analyze() {
    command -v systemd-analyze >/dev/null || install_packages systemd
}

# Installing Debian's broker would start its service, so it is unpacked, and only its libraries are installed.
install_mosquitto() {
    local libraries=()
    if [ ! -x /usr/sbin/mosquitto ]; then
        [ -x "$tools/mosquitto/usr/sbin/mosquitto" ] || unpack_packages mosquitto mosquitto
        mapfile -t libraries < <(apt-cache depends mosquitto | awk '$1 == "Depends:" && $2 ~ /^lib/ { print $2 }' | sort -u)
    fi
    install_packages mosquitto-clients "${libraries[@]}"
}

# Debian 12's RabbitMQ lacks MQTT 5.
install_rabbitmq() {
    install_from_conda rabbitmq-server rabbitmq-server=4.2.5
}

install_nats() {
    [ -x "$tools/nats-server/usr/sbin/nats-server" ] || unpack_packages nats-server nats-server
}

# Installing nginx or HAProxy would start its service. They are unpacked with the libraries that this machine lacks.
install_reverse_proxies() {
    local libraries=()
    if [ -x "$tools/reverse-proxies/usr/sbin/nginx" ] && [ -x "$tools/reverse-proxies/usr/sbin/haproxy" ]; then return; fi
    apt-cache show haproxy >/dev/null 2>&1 || as_root apt-get update -q
    mapfile -t libraries < <(apt-get install --simulate --no-install-recommends nginx haproxy | awk '$1 == "Inst" && $2 ~ /^lib/ { print $2 }')
    unpack_packages reverse-proxies nginx haproxy "${libraries[@]}"
}

install_tinyproxy() {
    [ -x "$tools/tinyproxy/usr/bin/tinyproxy" ] || unpack_packages tinyproxy tinyproxy-bin
}

# Installing Debian's server would create and start a database. It needs LLVM only to compile large queries.
install_postgresql() {
    local server
    local libraries=()
    command -v psql >/dev/null || install_packages postgresql-client
    if compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null; then return; fi
    server=$(apt-cache depends postgresql | awk '$1 == "Depends:" && $2 ~ /^postgresql-[0-9]+$/ { print $2; exit }')
    [ -d "$tools/postgresql" ] || unpack_packages postgresql "$server"
    mapfile -t libraries < <(apt-cache depends "$server" | awk '$1 == "Depends:" && $2 ~ /^lib/ && $2 !~ /^libllvm/ { print $2 }' | sort -u)
    install_packages "${libraries[@]}"
}

install_arm64_tools() {
    [ "$(uname -m)" = x86_64 ] || return 0
    install_packages qemu-user libstdc++-12-dev-arm64-cross
}

# Debian 12's aws command speaks the query protocol to queues.
install_old_aws_command() {
    is_debian_12 || return 0
    install_packages python3-boto3
    if [ -x "$tools/debian-aws/usr/bin/aws" ]; then return; fi
    unpack_packages debian-aws awscli python3-awscrt python3-colorama python3-docutils python3-prompt-toolkit \
        python3-pyasn1 python3-roman python3-ruamel.yaml python3-ruamel.yaml.clib python3-wcwidth
    # Bytecode halves the command's start time. It is only a cache, so modules that do not compile do no harm.
    /usr/bin/python3 -m compileall -qq "$tools/debian-aws/usr/lib/python3" || true
}

# A kept program no longer starts once a library that it needs is replaced.
starts() {
    "$1" --version >/dev/null 2>&1
}

release_commit() {
    git -C "$root" rev-parse --quiet --verify "$1^{commit}" ||
        die "this clone lacks the release $1: run git fetch --unshallow, or name its program (docs/internals/releasing.md)"
}

# unpack_release COMMIT TREE
unpack_release() {
    mkdir -p "$2/.build-tools"
    git -C "$root" archive "$1" | tar -x -C "$2"
    # A copy saves the download, and stays with this program when RocksDB is upgraded.
    if [ -d "$tools/rocksdb" ] && [ ! -e "$2/.build-tools/rocksdb" ]; then cp -aH "$tools/rocksdb" "$2/.build-tools"; fi
}

# keep_release COMMIT: provides the optimized program of an earlier commit where deploy/release would have kept it.
keep_release() {
    local commit program
    commit=$(release_commit "$1")
    program=$tools/releases/$commit/busbar
    if starts "$program"; then return; fi
    unpack_release "$commit" "$program.source"
    if [ -x "$program.source/deploy/optimize" ]; then
        "$program.source/deploy/optimize"
        mv "$program.source/.build/optimized/busbar" "$program"
    else
        bash -euo pipefail -c '. "$0/deploy/lib/common.sh"; install_system; build_program; mv "$(products release)/busbar" "$1"' "$program.source" "$program"
    fi
    rm -rf "$program.source/.build"
}

# build_release COMMIT PROGRAM: provides the program of an earlier commit, unless PROGRAM exists. It is the one that deploy/release
# has kept, or else it is built with that commit's own scripts.
build_release() {
    local commit
    local program=$2
    local tree=$2.source
    if starts "$program"; then return; fi
    commit=$(release_commit "$1")
    if starts "$tools/releases/$commit/busbar"; then
        say "Using the program that was released from $1"
        mkdir -p "$(dirname "$program")"
        ln -sfr "$tools/releases/$commit/busbar" "$program"
        return
    fi
    unpack_release "$commit" "$tree"
    bash -euo pipefail -c '. "$0/deploy/lib/common.sh"; install_system; build debug --product busbar' "$tree"
    mv "$tree/.build/debug/busbar" "$program"
    rm -rf "$tree/.build"
}

check_formatting() {
    (cd "$root" && swift format lint --strict --parallel -r Sources Tests Package.swift)
}

with_progress "${*:1:2}" "$@"
