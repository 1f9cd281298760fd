# Functions that the scripts of deploy/ share. They expect `set -euo pipefail` and print what they do.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
tools=$root/.build-tools

# The flags of every debug build. A build with other flags recompiles everything.
debug_flags=(-debug-info-format none)

say() {
    printf '\n==> %s\n' "$*"
}

die() {
    printf '\n%s: %s\n' "$(basename "$0")" "$*" >&2
    exit 1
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

# install_packages NAME...: the Debian packages that are missing among these.
install_packages() {
    local missing=() package
    command -v dpkg-query >/dev/null || die "this is no Debian system; install these by hand: $*"
    for package in "$@"; do
        [ "$(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
    done
    if [ ${#missing[@]} -eq 0 ]; then
        say "System packages: all there ($*)"
        return
    fi
    say "System packages: installing ${missing[*]}"
    as_root env DEBIAN_FRONTEND=noninteractive apt-get update -q
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "${missing[@]}"
}

# The version of libraft that Busbar is made for. Earlier ones lose committed entries, and later ones may treat memory in
# another way.
raft_version=0.22.1

has_raft() {
    [ "$(pkg-config --modversion raft 2>/dev/null)" = "$raft_version" ]
}

# debian_sources SUITE [DIRECTORY]: the entry of the system's own apt sources for SUITE, as a stanza with SUITE and its
# backports, of the section main. Its mirror, options and signing key stay as they are. Debian's own files come first.
debian_sources() {
    local directory=${2:-/etc/apt} file found
    for file in "$directory/sources.list" "$directory"/sources.list.d/{debian.sources,*.sources,*.list}; do
        [ -r "$file" ] || continue
        case $file in
            *.sources) found=$(sources_of_stanzas "$1" <"$file") ;;
            *) found=$(sources_of_lines "$1" <"$file") ;;
        esac
        if [ -n "$found" ]; then
            printf 'Types: deb\nSuites: %s %s-backports\nComponents: main\n%s\n' "$1" "$1" "$found"
            return
        fi
    done
    return 1
}

# The fields of the first enabled stanza for the suite and main, except those that debian_sources writes.
sources_of_stanzas() {
    sed -e '/^#/d' -e 's/^[[:space:]]*$//' | awk -v suite="$1" '
        BEGIN { RS = ""; FS = "\n" }
        {
            rest = ""; name = ""; delete field
            for (i = 1; i <= NF; i++) {
                if ($i !~ /^[ \t]/) { name = tolower($i); sub(/:.*/, "", name) }
                value = $i; sub(/^[^ \t:]*:/, "", value); field[name] = field[name] " " value " "
                if (name !~ /^(types|suites|components|enabled)$/) rest = rest $i "\n"
            }
            if (tolower(field["enabled"]) !~ / no / && field["types"] ~ / deb / && field["components"] ~ / main / &&
                index(field["suites"], " " suite " ")) { printf "%s", rest; exit }
        }'
}

# The same for lines such as `deb [signed-by=FILE] MIRROR SUITE main`.
sources_of_lines() {
    awk -v suite="$1" '
        BEGIN {
            names["arch"] = "Architectures"; names["signed-by"] = "Signed-By"; names["trusted"] = "Trusted"
            names["check-valid-until"] = "Check-Valid-Until"
        }
        $1 == "deb" {
            sub(/#.*/, ""); options = ""
            if (match($0, /\[[^]]*\]/)) {
                options = substr($0, RSTART + 1, RLENGTH - 2)
                $0 = substr($0, 1, RSTART - 1) " " substr($0, RSTART + RLENGTH)
            }
            if ($3 != suite) next
            for (i = 4; i <= NF && $i != "main"; i++);
            if (i > NF) next
            print "URIs: " $2
            count = split(options, option, " ")
            for (i = 1; i <= count; i++) {
                at = index(option[i], "="); name = substr(option[i], 1, at - 1); value = substr(option[i], at + 1)
                gsub(/,/, " ", value)
                if (name in names) print names[name] ": " value
            }
            exit
        }'
}

# with_backports SUITE COMMAND...: runs apt-get as root with the suite and its backports only. The system's sources stay as
# they are.
with_backports() {
    local suite=$1 place status=0
    shift
    place=$(mktemp -d)
    mkdir -p "$place/lists/partial"
    # apt fetches as a user of its own.
    chmod -R a+rX "$place"
    debian_sources "$suite" >"$place/main.sources" ||
        die "no apt source has $suite main, so libraft-dev $raft_version cannot be installed; install it by hand"
    local options=(
        -q -oDir::Etc::SourceList="$place/main.sources" -oDir::Etc::SourceParts=- -oDir::State::Lists="$place/lists"
        -oDir::Cache::pkgcache= -oDir::Cache::srcpkgcache=
    )
    as_root apt-get "${options[@]}" update && as_root env DEBIAN_FRONTEND=noninteractive apt-get "${options[@]}" "$@" || status=$?
    as_root rm -rf "$place"
    return $status
}

# libraft's development files. Debian 13 has them; Debian 12 has an earlier version, and this one in its backports.
install_raft() {
    local suite
    if has_raft; then
        say "libraft: version $raft_version"
        return
    fi
    suite=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
    if [ "$suite" = bookworm ]; then
        say "libraft: installing version $raft_version from Debian's backports"
        with_backports "$suite" install -y --no-install-recommends -t "$suite-backports" libraft-dev
    else
        install_packages libraft-dev
    fi
    has_raft || die "libraft $raft_version is needed, and this is $(pkg-config --modversion raft 2>/dev/null || echo none)." \
        "Install libraft-dev $raft_version (Debian 13, or the backports of Debian 12)."
}

# The RocksDB that Busbar is built with. Debian 12's version drops read errors, so that corruption looks like missing data.
rocksdb_version=9.10.0

# RocksDB's development files: the system's if they have this version, as on Debian 13, and otherwise conda-forge's build in a folder
# where Package.swift finds it.
install_rocksdb() {
    local place=$tools/rocksdb offered
    install_packages libgflags2.2 libsnappy1v5 liblz4-1 ca-certificates
    if [ -f "$place/lib/librocksdb.so.${rocksdb_version%.*}" ]; then
        say "RocksDB: version $rocksdb_version in ${place#"$root"/}"
        return
    fi
    rm -rf "$place" "$place.new"
    offered=$(LC_ALL=C apt-cache policy librocksdb-dev | sed -n 's/^ *Candidate: //p')
    if [[ $offered == "${rocksdb_version%.*}".* ]]; then
        install_packages librocksdb-dev
        return
    fi
    say "RocksDB: unpacking version $rocksdb_version of conda-forge into ${place#"$root"/}"
    python3 -m venv "$place.new/python"
    "$place.new/python/bin/pip" install --quiet --disable-pip-version-check py-rattler==0.22.0
    "$place.new/python/bin/python3" "$root/deploy/lib/fetch_rocksdb.py" "$rocksdb_version" "$place.new" ||
        die "RocksDB cannot be fetched. Put include/ and lib/ of version $rocksdb_version into $place, or build on Debian 13."
    rm -rf "$place.new/python"
    ln -sf "librocksdb.so.$rocksdb_version" "$place.new/lib/librocksdb.so.${rocksdb_version%.*}"
    mv "$place.new" "$place"
}

# What building, running and testing needs. Swift itself is not a Debian package.
install_system() {
    install_packages libnghttp2-dev libssl-dev libjemalloc-dev zlib1g-dev libzstd-dev libexpat1-dev libzip-dev pkg-config openssl curl \
        python3 python3-venv tzdata
    install_raft
    install_rocksdb
    if ! command -v swift >/dev/null; then
        die "Swift is not on the PATH. Install Swift 6.2 or later from https://www.swift.org/install/linux/ and try again."
    fi
    local version
    version=$(swift --version 2>/dev/null | sed -n 's/.*Swift version \([0-9]*\.[0-9]*\).*/\1/p' | head -n 1)
    say "Swift: version ${version:-unknown}"
    if [ -n "$version" ] && [ "$(printf '6.2\n%s\n' "$version" | sort -V | head -n 1)" != 6.2 ]; then
        die "Swift 6.2 or later is needed, and this is $version."
    fi
}

# has_boto3 PYTHON: true when its boto3 is current; Debian 12's own speaks an older protocol to queues.
has_boto3() {
    "$1" -c '
import boto3, botocore.loaders
model = botocore.loaders.Loader().load_service_model("sqs", "service-2")
assert model["metadata"]["protocol"] == "json"' 2>/dev/null
}

# install_python_tools NAME: the virtual environment .build-tools/NAME with exactly the packages of requirements/NAME.txt.
install_python_tools() {
    local place=$tools/$1 pins=$root/deploy/lib/requirements/$1.txt
    if [ -x "$place/bin/python3" ] && cmp -s "$pins" "$place/requirements.txt"; then return; fi
    # Tests import only a small part of these large packages, so compiling all of them takes longer than it saves.
    local bytecode=--compile
    case $1 in moto | webhooks | lint | reference) bytecode=--no-compile ;; esac
    say "Python tools: installing ${pins#"$root"/} into ${place#"$root"/}"
    python3 -m venv --clear "$place" &&
        "$place/bin/pip" install --quiet --disable-pip-version-check --no-deps "$bytecode" --requirement "$pins" &&
        cp "$pins" "$place/requirements.txt"
}

# install_from_conda PROGRAM PACKAGE...: for programs that Debian lacks. Without a client for conda-forge it installs nothing, and their
# tests are reported as skipped.
install_from_conda() {
    local client
    if [ -x "$tools/$1/bin/$1" ]; then return; fi
    client=$(command -v micromamba || command -v mamba || command -v conda) || return 0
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
    if command -v aws >/dev/null && has_boto3 python3; then
        BUSBAR_AWS=$(command -v aws)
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
    if [ "$configuration" = debug ]; then set -- "${debug_flags[@]}" "$@"; fi
    say "Building ($configuration); the first time takes several minutes"
    (cd "$root" && swift build -c "$configuration" "$@")
    say "Built in $((SECONDS - start)) seconds"
}

# products CONFIGURATION [ARGUMENT...]: where a build with the same arguments puts its products.
products() {
    local configuration=$1
    shift
    (cd "$root" && swift build -c "$configuration" "$@" --show-bin-path)
}

# Builds the program for release. With Swift's libraries inside, it needs less processor time (decision 26).
build_program() {
    build release --static-swift-stdlib --product busbar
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
