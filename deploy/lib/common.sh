# Functions that the scripts of deploy/ share. They expect `set -euo pipefail` and print what they do.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
tools=$root/.build-tools
optimized_program=$root/.build/optimized/busbar

# The flags of every build (decision 32). A build with other flags recompiles everything.
build_flags=(--disable-index-store)
[ "${BUSBAR_DEBUG_INFO:-}" = 1 ] || build_flags+=(-debug-info-format none)
# With one LLVM module for all files of a module, the helper functions that they share are compiled once.
single_object=(-Xswiftc -Xfrontend -Xswiftc -enable-single-module-llvm-emission)
# The compiler's checks of its own intermediate code change no output. Only deploy/release pays for them.
no_verifiers=(-Xswiftc -Xfrontend -Xswiftc -sil-verify-none -Xswiftc -Xfrontend -Xswiftc -disable-llvm-verify)
release_flags=("${single_object[@]}" "${no_verifiers[@]}")
debug_flags=("${no_verifiers[@]}")
if [ "${BUSBAR_INCREMENTAL:-}" != 1 ]; then
    debug_flags+=(-Xswiftc -whole-module-optimization -Xswiftc -num-threads -Xswiftc 2 -Xswiftc -disable-batch-mode)
    debug_flags+=(-Xswiftc -no-emit-module-separately-wmo "${single_object[@]}")
fi

say() {
    printf '\n==> %s\n' "$*"
}

die() {
    printf '\n%s: %s\n' "$(basename "$0")" "$*" >&2
    exit 1
}

# with_progress LABEL COMMAND...: prints a line every 30 seconds while the command runs, since compilers can be silent for minutes.
with_progress() {
    local ticker status
    exec {ticker}> >(report_progress "$1" >&2)
    "${@:2}" {ticker}>&-
    status=$?
    exec {ticker}>&-
    return $status
}

# Ends with its input, so it cannot outlive the script.
report_progress() {
    local start=$SECONDS
    while read -r -t "${progress_seconds:-30}" || [ $? -gt 128 ]; do
        echo "    $1: still running after $((SECONDS - start)) s"
    done
}

# exclusively NAME COMMAND...: lets one process at a time install .build-tools/NAME.
exclusively() {
    local lock
    mkdir -p "$tools"
    (flock "$lock" && "${@:2}") {lock}>"$tools/$1.lock"
}

as_root() {
    if [ "$(id -u)" = 0 ]; then
        "$@"
    elif command -v sudo >/dev/null; then
        sudo "$@"
    else
        die "this needs root: $*. Run as root, or install sudo."
    fi
}

apt_get() {
    as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -oDPkg::Lock::Timeout=600 "$@"
}

has_apt() {
    command -v dpkg-query >/dev/null && command -v apt-get >/dev/null
}

has_library() {
    PATH=$PATH:/usr/sbin:/sbin ldconfig -p | grep -F "$1 " >/dev/null
}

# lacking PACKAGE: prints what a Debian package provides, unless this system has it.
lacking() {
    local name=$1
    case $1 in
        libnghttp2-dev | libzip-dev | libzstd-dev) name=${1%-dev} ;;
        libexpat1-dev) name=expat ;;
        libjemalloc-dev) name=jemalloc ;;
        libpcre2-dev) name=libpcre2-8 ;;
        libssl-dev) name=openssl ;;
        zlib1g-dev) name=zlib ;;
        libgflags2.2) name=libgflags.so.2.2 ;;
        liblz4-1) name=liblz4.so.1 ;;
        libsnappy1v5) name=libsnappy.so.1 ;;
        binutils) name=ar ;;
        bubblewrap) name=bwrap ;;
        iproute2) name=ip ;;
        mosquitto-clients) name=mosquitto_pub ;;
        nodejs) name=node ;;
        passt) name=pasta ;;
    esac
    case $1 in
        libc6-dev) [ -f /usr/include/stdlib.h ] || echo "the development files of the C library" ;;
        *-dev) pkg-config --exists "$name" 2>/dev/null || echo "the development files of $name" ;;
        lib*) has_library "$name" || echo "the library $name" ;;
        ca-certificates) [ -d /etc/ssl/certs ] || [ -d /etc/pki/tls/certs ] || echo "the certificates of public CAs" ;;
        python3-venv) python3 -c 'import ensurepip, venv' 2>/dev/null || echo "Python's modules venv and ensurepip" ;;
        tzdata) [ -d /usr/share/zoneinfo ] || echo "the time zones in /usr/share/zoneinfo" ;;
        *) command -v "$name" >/dev/null || echo "the program $name" ;;
    esac
}

# require_packages NAME...: for a system without apt, on which nothing is installed.
require_packages() {
    local package what
    local missing=
    for package in "$@"; do
        what=$(lacking "$package")
        [ -z "$what" ] || missing+=$'\n'"  $what (Debian's package $package)"
    done
    [ -z "$missing" ] || die "this system has no apt. Install these with its package manager, and try again:$missing"
    say "System packages: all there ($*)"
}

# install_packages NAME...: the Debian packages that are missing among these.
install_packages() {
    local missing=() package
    if ! has_apt; then
        require_packages "$@"
        return
    fi
    for package in "$@"; do
        [ "$(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
    done
    if [ ${#missing[@]} -eq 0 ]; then
        say "System packages: all there ($*)"
        return
    fi
    say "System packages: installing ${missing[*]}"
    if apt_get install -y --no-install-recommends "${missing[@]}"; then return; fi
    say "System packages: updating the package lists, and trying again"
    apt_get update
    apt_get install -y --no-install-recommends "${missing[@]}"
}

debian_suite() {
    (. /etc/os-release && echo "${VERSION_CODENAME:-}")
}

offered_version() {
    LC_ALL=C apt-cache policy "$1" | sed -n 's/^ *Candidate: //p'
}

# system_offers PACKAGE PREFIX: whether apt would install a version that begins like this. Debian 12 is known to have older ones.
system_offers() {
    has_apt && [ "$(debian_suite)" != bookworm ] || return 1
    [ -n "$(offered_version "$1")" ] || apt_get update
    [[ $(offered_version "$1") == "$2"* ]]
}

# download URL SHA256 FILE: fails if the file cannot be downloaded, and ends the script if it has another hash.
download() {
    say "Downloading $1"
    curl --fail --location --silent --show-error --retry 3 --connect-timeout 60 --speed-time 120 -o "$3" "$1" || return
    [ "$(sha256sum <"$3")" = "$2  -" ] || die "$1 does not have the pinned SHA-256 $2"
}

# The version of libraft that Busbar is made for, and the hash of its source in Debian's archive. Earlier ones lose committed entries,
# and later ones may treat memory in another way.
raft_version=0.22.1
raft_source_hash=7e45b6f24f3671c9bfd5b146814493f87cb2e560712bd469c1f5969a4b94291a

# The system's own mirror, if it is one of Debian.
own_debian_mirror() {
    has_apt && [ "$(. /etc/os-release && echo "${ID:-}")" = debian ] || return 0
    # shellcheck disable=SC2016
    apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $(debian_suite)" 'Component: main' | sed -n 1p
}

# Debian's public mirror, whose address debootstrap has on every system.
public_debian_mirror() {
    has_apt || return 0
    install_packages debootstrap >&2 && sed -n 's/^DEF_MIRROR="\(.*\)"$/\1/p' /usr/sbin/debootstrap
}

chosen_debian_mirror() {
    echo "${BUSBAR_DEBIAN_ARCHIVE:-}"
}

download_raft() {
    local kind mirror
    for kind in chosen own public; do
        mirror=$("${kind}_debian_mirror") || return
        if [ -n "$mirror" ] && download "${mirror%/}/pool/main/r/raft/raft_$raft_version.orig.tar.gz" "$raft_source_hash" "$1"; then return; fi
    done
    die "the source of libraft $raft_version cannot be downloaded. Set BUSBAR_DEBIAN_ARCHIVE to the URL of a mirror of Debian 13."
}

# build_raft DIRECTORY: the algorithm with the options of Debian's package, and so with its assertions. Busbar does its own I/O.
build_raft() (
    install_packages binutils ca-certificates curl libc6-dev
    staging=$(mktemp -d "$1.XXXXXX") || exit
    trap 'rm -rf "$staging"' EXIT
    cd "$staging" || exit
    download_raft source.tar.gz || exit
    say "libraft: compiling version $raft_version"
    tar -xzf source.tar.gz --no-same-owner --strip-components=1 --exclude='*/src/uv*' --exclude='*/src/fixture.c' || exit
    mkdir -p files/include files/lib
    sed 's/@enable_v0@//' include/raft.h.in | tee include/raft.h >files/include/raft.h
    clang -c -std=c11 -O2 -fPIC -fstack-protector-strong -fno-omit-frame-pointer -D_GNU_SOURCE -DV0_ENABLED src/*.c || exit
    ar rcsD "files/lib/libraft-$raft_version.a" ./*.o || exit
    rm -rf "$1"
    mv -T files "$1"
)

has_system_raft() {
    [ "$(pkg-config --modversion raft 2>/dev/null)" = "$raft_version" ] && [ -f "$(pkg-config --variable=libdir raft)/libraft.a" ]
}

# libraft's development files: the system's if they have this version, as on Debian 13, and otherwise a build of the pinned source in a
# folder where Package.swift finds it.
install_raft() {
    local place=$tools/raft
    if [ ! -f "$place/lib/libraft-$raft_version.a" ]; then
        if has_system_raft || system_offers libraft-dev "$raft_version-"; then
            rm -rf "$place"
            has_system_raft || apt_get install -y --no-install-recommends libraft-dev
            say "libraft: version $raft_version"
            return
        fi
        build_raft "$place"
    fi
    say "libraft: version $raft_version in ${place#"$root"/}"
}

# conda_pin NAME=VERSION: the path and hash of the package for this processor. Fails if none is pinned.
conda_pin() {
    awk -v package="$1" -v processor="$(uname -m)" '$1 == package && $2 == processor { print $3, $4; found = 1 } END { exit !found }' \
        "$root/deploy/lib/conda-packages.txt"
}

conda_forge_url() {
    install_python_tools channels >&2 && "$tools/channels/bin/python3" -c 'import rattler; print(rattler.Channel("conda-forge").base_url)'
}

# unpack_conda NAME=VERSION DIRECTORY PATTERN...: replaces the directory with the matching files of a pinned package.
unpack_conda() (
    read -r path hash < <(conda_pin "$1") || die "$1 is not pinned for $(uname -m)"
    channel=${BUSBAR_CONDA_CHANNEL:-$(conda_forge_url)} || die "conda-forge cannot be located. Set BUSBAR_CONDA_CHANNEL to its URL."
    url=${channel%/}/$path
    install_packages ca-certificates curl unzip zstd
    mkdir -p "$(dirname "$2")"
    staging=$(mktemp -d "$2.XXXXXX") || exit
    trap 'rm -rf "$staging"' EXIT
    download "$url" "$hash" "$staging/package" || die "$1 cannot be downloaded. BUSBAR_CONDA_CHANNEL can name a mirror of conda-forge."
    mkdir "$staging/files"
    unzip -p "$staging/package" 'pkg-*.tar.zst' | tar -x --zstd --no-same-owner -C "$staging/files" --wildcards "${@:3}" || exit
    rm -rf "$2"
    mv -T "$staging/files" "$2"
)

# The RocksDB that Busbar is built with. Debian 12's version drops read errors, so that corruption looks like missing data.
rocksdb_version=9.10.0

# RocksDB's development files: the system's if they have this version, as on Debian 13, and otherwise conda-forge's build in a folder
# where Package.swift finds it.
install_rocksdb() {
    local place=$tools/rocksdb
    local library=$place/lib/librocksdb.so
    local series=${rocksdb_version%.*}
    if [ ! -f "$library.$series" ] && [ ! -f "$library.$rocksdb_version" ]; then
        if system_offers librocksdb-dev "$series."; then
            rm -rf "$place"
            install_packages librocksdb-dev
            return
        fi
        conda_pin "rocksdb=$rocksdb_version" >/dev/null ||
            die "no build of RocksDB $rocksdb_version is pinned for $(uname -m). Build on Debian 13, put include/ and lib/ of this" \
                "version into $place, or add a build that you have verified to deploy/lib/conda-packages.txt."
        unpack_conda "rocksdb=$rocksdb_version" "$place" include/rocksdb 'lib/librocksdb.so*'
    fi
    [ -f "$library.$series" ] || ln -sf "librocksdb.so.$rocksdb_version" "$library.$series"
    say "RocksDB: version $rocksdb_version in ${place#"$root"/}"
}

# What building, running and testing needs. Swift itself is not a Debian package.
install_system() {
    install_packages libnghttp2-dev libssl-dev libjemalloc-dev zlib1g-dev libzstd-dev libexpat1-dev libzip-dev libpcre2-dev pkg-config \
        openssl curl python3 python3-venv tzdata libgflags2.2 libsnappy1v5 liblz4-1 ca-certificates unzip zstd
    if ! command -v swift >/dev/null; then
        die "Swift is not on the PATH. Install Swift 6.2 or later from https://www.swift.org/install/linux/ and try again."
    fi
    local version
    version=$(swift --version 2>/dev/null | sed -n 's/.*Swift version \([0-9]*\.[0-9]*\).*/\1/p' | head -n 1)
    say "Swift: version ${version:-unknown}"
    if [ -n "$version" ] && [ "$(printf '6.2\n%s\n' "$version" | sort -V | head -n 1)" != 6.2 ]; then
        die "Swift 6.2 or later is needed, and this is $version."
    fi
    exclusively raft install_raft
    exclusively rocksdb install_rocksdb
}

# has_boto3 PYTHON: true when its boto3 is current; Debian 12's own speaks an older protocol to queues.
has_boto3() {
    "$1" -c '
import boto3, botocore.loaders
model = botocore.loaders.Loader().load_service_model("sqs", "service-2")
assert model["metadata"]["protocol"] == "json"' 2>/dev/null
}

# Debian's Python is built with profile-guided optimization. One from pyenv, for example, takes almost half as long again.
make_environment() {
    local python=/usr/bin/python3
    "$python" -c 'import ensurepip, sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null || python=python3
    "$python" -m venv "$@"
}

# All virtual environments share one pip, because a copy of its own costs each of them several seconds.
install_pip() {
    if [ -x "$tools/pip/bin/python3" ] && [ -e "$tools/pip/complete" ]; then return; fi
    make_environment --clear "$tools/pip" && touch "$tools/pip/complete"
}

shared_pip() {
    exclusively pip install_pip && "$tools/pip/bin/python3" -m pip --disable-pip-version-check "$@"
}

# install_python_tools NAME: the virtual environment .build-tools/NAME with exactly the packages of requirements/NAME.txt.
install_python_tools() {
    exclusively "$1" update_python_tools "$1"
}

update_python_tools() {
    local place=$tools/$1 pins=$root/deploy/lib/requirements/$1.txt
    if [ -x "$place/bin/python3" ] && cmp -s "$pins" "$place/requirements.txt"; then return; fi
    # Tests import only a small part of these large packages, so compiling all of them takes longer than it saves.
    local bytecode=--compile
    case $1 in moto | webhooks | lint | reference | stacks | docs) bytecode=--no-compile ;; esac
    say "Python tools: installing ${pins#"$root"/} into ${place#"$root"/}"
    make_environment --clear --without-pip "$place" &&
        shared_pip --python "$place/bin/python3" install --quiet --no-deps "$bytecode" --requirement "$pins" &&
        cp "$pins" "$place/requirements.txt"
}

# install_from_conda PROGRAM PACKAGE...: for programs that Debian lacks. A package that is not pinned needs a client for conda-forge.
# Without one, nothing is installed, and the program's tests are reported as skipped.
install_from_conda() {
    local client
    if [ -x "$tools/$1/bin/$1" ]; then return; fi
    if conda_pin "$2" >/dev/null; then
        unpack_conda "$2" "$tools/$1" "bin/$1"
        return
    fi
    client=$(command -v micromamba || command -v mamba || command -v conda) || return 0
    say "Installing ${*:2} from conda-forge"
    "$client" create --yes --quiet --prefix "$tools/$1" --override-channels --channel conda-forge "${@:2}"
}

install_helm() {
    install_from_conda helm kubernetes-helm=4.2.0
}

# Sets `helm` to the pinned Helm, or else to the one on the PATH.
prepare_helm() {
    install_helm >&2
    helm=$tools/helm/bin/helm
    [ -x "$helm" ] || helm=$(command -v helm) || die "Helm is missing: install it, or micromamba"
}

# The AWS command line tool and boto3: those on the PATH, or a virtual environment of our own.
# Sets BUSBAR_PYTHON and BUSBAR_AWS.
prepare_aws_tools() {
    # The wrapper in the terminal of a development node would add that node's endpoint.
    BUSBAR_AWS=$(type -ap aws | xargs -r -d '\n' grep -L '^# Written by .busbar env' | sed -n 1p) || true
    if [ -n "$BUSBAR_AWS" ] && has_boto3 python3; then
        BUSBAR_PYTHON=$(command -v python3)
        say "AWS tools: $BUSBAR_AWS and boto3 of $BUSBAR_PYTHON"
    else
        BUSBAR_AWS=$tools/python/bin/aws
        BUSBAR_PYTHON=$tools/python/bin/python3
        install_python_tools python
    fi
    export BUSBAR_AWS BUSBAR_PYTHON
}

# build CONFIGURATION [ARGUMENT...]: builds and says how long it took.
build() {
    local configuration=$1 start=$SECONDS
    shift
    if [ "$configuration" = debug ]; then set -- "${debug_flags[@]}" "$@"; else set -- "${release_flags[@]}" "$@"; fi
    say "Building ($configuration); the first time takes several minutes"
    # The compiler is faster with jemalloc and huge pages. The remark would follow every module.
    (cd "$root" && LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=thp:always swift build -c "$configuration" "${build_flags[@]}" "$@") 2>&1 |
        sed -u '/^remark: Incremental compilation has been disabled/d' || return
    say "Built in $((SECONDS - start)) seconds"
}

# products CONFIGURATION [ARGUMENT...]: where a build with the same arguments puts its products.
products() {
    local configuration=$1
    shift
    (cd "$root" && swift build -c "$configuration" "$@" --show-bin-path)
}

# Lets the following release builds run the compiler's verifiers.
verify_compiler() {
    release_flags=("${single_object[@]}")
}

# Builds the program for release. With Swift's libraries inside, it needs less processor time (decision 26).
build_program() {
    build release --static-swift-stdlib --product busbar
}

# Builds `optimized_program`, which releases and packages contain (decision 94).
build_optimized_program() {
    install_packages python3 || return
    build_program || return
    (cd "$root" && python3 -B deploy/lib/optimize.py .build "$(dirname "$optimized_program")" deploy/lib/train.sh)
}

make_certificates() {
    say "Development certificates in certs/dev"
    "$root/certs/make-dev-certs"
}

# True when something listens on this TCP port of the loopback address.
port_is_taken() {
    (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null
}

# True when a socket has this UDP port, on whichever address.
udp_port_is_taken() {
    grep -qE "^ *[0-9]+: [0-9A-F]+:$(printf '%04X' "$1") " /proc/net/udp /proc/net/udp6 2>/dev/null
}
