# Makes the Debian package and the container image, and with archive.sh the archive. Sourced by deploy/package and deploy/run, after common.sh.

# What the names of the packages end in: the commit, and `.changed` if tracked files differ from it, or if there are other sources.
commit_name() {
    local commit
    commit=$(git -C "$root" rev-parse --short=8 HEAD 2>/dev/null) || return 1
    if ! git -C "$root" diff --quiet HEAD -- || [ -n "$(git -C "$root" ls-files --others --exclude-standard -- Sources)" ]; then
        commit+=.changed
    fi
    echo "$commit"
}

# package_at_hand [DIRECTORY]: the path of the package that was built from this commit, without changes; fails if there is none.
# After changes, nobody knows whether the package has all of them.
package_at_hand() {
    local file
    file=$(built_package "$@") && [[ $file != *.changed_* ]] && echo "$file"
}

# built_package [DIRECTORY]: the path of the package that was built last from this commit, or from the commit with changes.
built_package() {
    local commit file
    commit=$(commit_name) && command -v dpkg >/dev/null || return 1
    for file in "${1:-$root/dist}"/busbar_*."${commit}_$(dpkg --print-architecture).deb"; do
        [ -f "$file" ] && echo "$file" && return
    done
    return 1
}

# unpack_program PACKAGE DIRECTORY: makes the program of a package run from a directory. Only the libraries that it needs of the system
# are installed.
unpack_program() {
    local needs
    say "Taking the program of $(basename "$1")"
    needs=$(dpkg-deb -f "$1" Depends)
    if apt-get satisfy -s -q "$needs" 2>&1 | grep -qE '^(Inst|E:)'; then
        as_root apt-get update -q
        as_root env DEBIAN_FRONTEND=noninteractive apt-get satisfy -q -y --no-install-recommends "$needs"
    fi
    rm -rf "$2"
    mkdir -p "$2"
    dpkg-deb -x "$1" "$2"
}

# make_packages PROGRAM OUTPUT: writes the three files.
make_packages() {
    local program=$1 output=$2 work architecture number version name
    architecture=$(dpkg --print-architecture)
    number=$("$program" --version)
    export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$root" log -1 --format=%ct)}
    version=$number+$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S).$(commit_name)
    name=busbar_${version}_$architecture
    work=$(mktemp -d)
    (
        trap 'rm -rf "$work"' EXIT
        umask 022
        export LC_ALL=C.UTF-8
        say "Packages of version $version"
        stage_program "$program" "$work/program"
        write_versions "$version" "$program" "$work/program" >"$work/versions"
        mkdir -p "$output"
        make_image "$work" "$architecture" "$number" "$version" "$output/$name.oci.tar"
        make_deb "$work" "$architecture" "$version" "$output/$name.deb"
        make_archive "$work" "$number" "$output/$name.tar.gz"
        sed 's/^/  /' "$work/versions"
        (cd "$output" && sha256sum "$name".{deb,oci.tar,tar.gz} && du -h "$name".{deb,oci.tar,tar.gz})
    )
}

# libraries FILE: the paths of the shared libraries that the loader finds for a program, the loader included.
libraries() {
    local found
    found=$(ldd "$1")
    ! grep 'not found' <<<"$found" >&2 || die "libraries of $1 are missing on this machine"
    sed -n -e 's/.* => \(\/[^ ]*\) (.*/\1/p' -e 's/^[[:space:]]*\(\/[^ ]*\) (.*/\1/p' <<<"$found"
}

# The libraries that go into the package: RocksDB and libzip, whose names differ between the releases of Debian, and those that are no
# part of the system: Swift's, for a program that was built without them inside.
private_libraries() {
    local library
    for library in $(libraries "$1"); do
        if [[ $library =~ /lib(rocksdb|zip)\.so\. ]] || ! [[ $library =~ ^(/usr)?/lib(64)?/([a-z0-9_]+-linux-gnu[a-z]*/)?[^/]+$ ]]; then
            echo "$library"
        fi
    done
}

# stage_program PROGRAM TREE: the program with its private libraries, and what both packages have beside it.
stage_program() {
    local program=$1 tree=$2 library
    mkdir -p "$tree/usr/bin" "$tree/usr/lib/busbar"
    strip --strip-unneeded -o "$tree/usr/bin/busbar" "$program"
    patchelf --set-rpath "\$ORIGIN/../lib/busbar" "$tree/usr/bin/busbar"
    chmod 755 "$tree/usr/bin/busbar"
    for library in $(private_libraries "$program"); do
        strip --strip-unneeded -o "$tree/usr/lib/busbar/$(basename "$library")" "$library"
        chmod 644 "$tree/usr/lib/busbar/$(basename "$library")"
    done
    stage_licences "$program" "$tree/usr/share/doc/busbar"
}

# The licences of all that the program contains. Those of the Swift packages come from the folders that it was built from.
stage_licences() {
    local program=$1 place=$2 file name
    [ -d "$root/.build/checkouts" ] || (cd "$root" && swift package resolve)
    mkdir -p "$place/licences"
    install -m 644 "$root/deploy/debian/copyright" "$place/copyright"
    for file in "$root"/.build/checkouts/*/{LICENSE,NOTICE}*; do
        [ -f "$file" ] || continue
        name=$(basename "$(dirname "$file")")
        install -m 644 "$file" "$place/licences/$name-$(basename "$file")"
    done
    install -m 644 "$(swift_of "$program")/share/swift/LICENSE.txt" "$place/licences/swift-LICENSE.txt"
    install -m 644 /usr/share/doc/libzip-dev/copyright "$place/licences/libzip-copyright"
}

# swift_of PROGRAM: the folder `usr` of the Swift whose shared libraries a program uses, or else of the Swift on the path.
swift_of() {
    local folder
    folder=$(libraries "$1" | sed -n 's|/lib/swift/linux/libswiftCore\.so$||p')
    [ -n "$folder" ] || folder=$(swiftc -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p')
    [ -n "$folder" ] || die "Swift is missing on this machine; the package needs its licence"
    echo "$folder"
}

# debian_version FILE: the Debian package that a file belongs to, with its version.
debian_version() {
    local path owner
    path=$(readlink -f "$1")
    for path in "$path" "${path#/usr}" "/usr$path"; do
        owner=$(dpkg-query -S "$path" 2>/dev/null) || continue
        dpkg-query -W -f='${Package} ${Version}\n' "${owner%%: *}"
        return
    done
    die "no Debian package has $1"
}

# write_versions VERSION PROGRAM TREE: what the packages contain, a line for each part.
write_versions() {
    echo "busbar $1"
    echo "swift $("$(swift_of "$2")/bin/swiftc" --version 2>/dev/null | sed -n 's/.*Swift version \([^ ]*\).*/\1/p' | head -n 1)"
    echo "librocksdb $(readlink -f "$(libraries "$2" | grep '/librocksdb\.so')" | sed 's/.*\.so\.//')"
    echo "libzip $(pkg-config --modversion libzip)"
    echo "libraft $raft_version"
}

# make_deb WORK ARCHITECTURE VERSION FILE
make_deb() {
    local work=$1 tree=$1/package depends
    cp -a "$work/program" "$tree"
    stage_documentation "$work/program/usr/bin/busbar" "$tree"
    install -m 644 "$work/versions" "$tree/usr/share/doc/busbar/versions"
    mkdir -p "$tree/usr/lib/systemd/system" "$tree/etc/busbar" "$tree/DEBIAN"
    sed 's|/usr/local/|/usr/|g' "$root/deploy/systemd/busbar@.service" >"$tree/usr/lib/systemd/system/busbar@.service"
    install -m 644 "$root/deploy/debian/main.yaml" "$tree/etc/busbar/main.yaml"
    echo /etc/busbar/main.yaml >"$tree/DEBIAN/conffiles"
    install -m 755 "$root"/deploy/debian/{postinst,prerm,postrm} "$tree/DEBIAN/"
    depends=$(system_packages "$work" "$tree")
    cat >"$tree/DEBIAN/control" <<CONTROL
Package: busbar
Version: $3
Architecture: $2
Maintainer: The Busbar developers <busbar@busbar.invalid>
Installed-Size: $(installed_kilobytes "$tree")
Depends: $depends, ca-certificates, passwd, tzdata
Recommends: bubblewrap, curl, openssl, passt
Suggests: awscli
Section: net
Priority: optional
Description: event router that speaks the API of AWS EventBridge
 Busbar routes events between accounts, and between machines. It has buses,
 rules, queues, archives and schedules, and works with the tools for AWS
 EventBridge, EventBridge Scheduler and SQS.
CONTROL
    (cd "$tree" && find . -path ./DEBIAN -prune -o -type f ! -path './etc/*' -printf '%P\0' | sort -z |
        xargs -0 md5sum >DEBIAN/md5sums)
    dpkg-deb --root-owner-group -Zxz --build "$tree" "$4" >/dev/null
}

# installed_kilobytes TREE: the sizes of the files. Those of folders depend on the file system.
installed_kilobytes() {
    find "$1" -path "$1/DEBIAN" -prune -o -type f -printf '%s\n' | awk '{ sum += $1 } END { printf "%d\n", (sum + 1023) / 1024 }'
}

# system_packages WORK TREE: the Debian packages with the libraries that a tree needs and does not have.
system_packages() {
    local place=$1/shlibdeps tree=$2 found
    mkdir -p "$place/debian"
    printf 'Source: busbar\n\nPackage: busbar\nArchitecture: any\n' >"$place/debian/control"
    # The messages say that the private libraries are in no package.
    found=$(cd "$place" && dpkg-shlibdeps --ignore-missing-info -O -l"$tree/usr/lib/busbar" \
        "$tree/usr/bin/busbar" "$tree"/usr/lib/busbar/* 2>messages) || die "$(cat "$place/messages")"
    sed -n 's/^shlibs:Depends=//p' <<<"$found"
}

# stage_documentation PROGRAM TREE: manual pages and completions, which the program describes itself; the pages of docs, also as
# a site; and the scripts and manifests that an operator needs.
stage_documentation() {
    local program=$1 share=$2/usr/share folder
    mkdir -p "$share"/{man/man1,bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}
    "$program" --experimental-dump-help | python3 "$root/deploy/lib/manual.py" "$share/man/man1" "$SOURCE_DATE_EPOCH"
    gzip -9n "$share"/man/man1/*
    "$program" --generate-completion-script bash >"$share/bash-completion/completions/busbar"
    "$program" --generate-completion-script zsh >"$share/zsh/vendor-completions/_busbar"
    "$program" --generate-completion-script fish >"$share/fish/vendor_completions.d/busbar.fish"
    # The same folders as in the repository, so that links between the pages work.
    mkdir -p "$share/doc/busbar/deploy"
    stage_files 'README.md' "$share/doc/busbar"
    stage_files 'docs/*.md' "$share/doc/busbar"
    stage_files 'docs/*.png' "$share/doc/busbar"
    stage_files 'docs/*.svg' "$share/doc/busbar"
    stage_site "$share/doc/busbar"
    stage_files 'certs/*' "$share/busbar"
    for folder in examples compose kubernetes chart; do
        stage_files "deploy/$folder/*" "$share/busbar/source"
        mv "$share/busbar/source/deploy/$folder" "$share/busbar/$folder"
        ln -s "../../../busbar/$folder" "$share/doc/busbar/deploy/$folder"
    done
    rm -r "$share/busbar/source"
    ln -s ../../busbar/certs "$share/doc/busbar/certs"
}

# stage_site DIRECTORY: the manual with its search, and the licence of its theme.
stage_site() {
    "$root/deploy/docs" --output "$1/html"
    rm "$1/html/.busbar-manual"
    install -m 644 "$tools"/docs/lib/python3*/site-packages/mkdocs_material-*.dist-info/licenses/LICENSE "$1/licences/mkdocs-material-LICENSE"
}

# stage_files PATTERN DIRECTORY: copies files of the repository, with their folders.
stage_files() {
    local file mode
    git -C "$root" ls-files -- "$1" | while read -r file; do
        mode=644
        [ ! -x "$root/$file" ] || mode=755
        install -D -m "$mode" "$root/$file" "$2/$file"
    done
}

# make_image WORK ARCHITECTURE TAG VERSION FILE
make_image() {
    local work=$1 base=$1/base program=$1/program library
    stage_system "$program/usr/bin/busbar" "$base"
    cp -a "$program" "$work/layer"
    install -m 644 "$work/versions" "$work/layer/usr/share/doc/busbar/versions"
    {
        cat "$work/versions"
        dpkg-query -W -f='${Package} ${Version}\n' tzdata ca-certificates
        for library in $(libraries "$program/usr/bin/busbar"); do
            case $library in */busbar/*) ;; *) debian_version "$library" ;; esac
        done
    } | sort -u >"$work/contents"
    python3 "$root/deploy/lib/image.py" --output "$5" --architecture "$2" --tag "$3" --version "$4" \
        --revision "$(git -C "$root" rev-parse HEAD)" --epoch "$SOURCE_DATE_EPOCH" --contents "$work/contents" \
        "$base" "$work/layer"
}

# stage_notice PACKAGE TREE: the copyright and the licence of a Debian package.
stage_notice() {
    install -D -m 644 "/usr/share/doc/$1/copyright" "$2/usr/share/doc/$1/copyright"
}

# stage_system PROGRAM TREE: what a program needs of a system: libraries, time zones, authorities, names of users.
stage_system() {
    local program=$1 tree=$2 library package
    mkdir -p "$tree"/{dev,proc,sys,tmp,etc/ssl/certs,etc/busbar,usr/lib,usr/lib64,usr/share} \
        "$tree"/var/lib/{busbar,dpkg/status.d}
    ln -s usr/lib "$tree/lib"
    ln -s usr/lib64 "$tree/lib64"
    for library in $(libraries "$program"); do
        case $library in */busbar/*) continue ;; esac
        install -D -m 755 "$library" "$tree/usr${library#/usr}"
        # What scanners for known faults read.
        package=$(debian_version "$library")
        stage_notice "${package% *}" "$tree"
        dpkg-query -s "${package% *}" | sed '/^Conffiles:/,/^[^ ]/{/^Conffiles:/d;/^ /d}' >"$tree/var/lib/dpkg/status.d/${package% *}"
    done
    cp -r /usr/share/zoneinfo "$tree/usr/share/"
    rm -rf "$tree"/usr/share/zoneinfo/{posix,right}
    stage_notice tzdata "$tree"
    stage_notice ca-certificates "$tree"
    # The notices refer to these texts.
    cp -r /usr/share/common-licenses "$tree/usr/share/"
    # Debian's selection, without what was added on this machine.
    find /usr/share/ca-certificates/mozilla -name '*.crt' | sort | xargs cat >"$tree/etc/ssl/certs/ca-certificates.crt"
    printf 'hosts: files dns\n' >"$tree/etc/nsswitch.conf"
    printf 'root:x:0:0::/:/sbin/nologin\nbusbar:x:65532:65532::/var/lib/busbar:/sbin/nologin\n' >"$tree/etc/passwd"
    printf 'root:x:0:\nbusbar:x:65532:\n' >"$tree/etc/group"
}
