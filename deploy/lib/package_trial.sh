# Uses the installed package in a fresh system, and removes it. Run by deploy/package --check, in a network of its own.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
. "$here/common.sh"
. "$here/demonstration.sh"

BUSBAR_AWS=${BUSBAR_AWS:-$(command -v aws || true)}
BUSBAR_PYTHON=${BUSBAR_PYTHON:-$(command -v python3 || true)}
log=$(mktemp)

# start_node TEXT COMMAND...: starts a node, and waits until its output has the text.
start_node() {
    local text=$1
    shift
    # The new process may open the file too late to hide the output of the last node.
    : >"$log"
    "$@" >"$log" 2>&1 &
    node_pid=$!
    until grep -q -- "$text" "$log"; do
        kill -0 "$node_pid" 2>/dev/null || die "the node ended early: $(cat "$log")"
        sleep 0.1
    done
    grep -v '^20' "$log" || true
}

stop_node() {
    kill "$node_pid"
    wait "$node_pid" || die "the node ended with an error: $(cat "$log")"
}

# As the systemd unit runs a node.
as_busbar=(setpriv --reuid=busbar --regid=busbar --init-groups --inh-caps=+net_bind_service --ambient-caps=+net_bind_service)

# The quick start, by a user without rights.
try() {
    if ldd -r /usr/bin/busbar 2>&1 | grep -E 'not found|undefined'; then die "a library is missing or does not fit"; fi
    install -d -o nobody /tmp/try
    cd /tmp/try
    data=/tmp/try/data
    endpoint=http://127.0.0.1:8080
    start_node list-event-buses setpriv --reuid=nobody --regid=nogroup --clear-groups busbar dev --data "$data"
    demonstrate
    date +%s%3N >/root/arrived
    stop_node
}

# A node as systemd runs it, with its first account.
serve() {
    busbar tenant add 111122223333 --name shop 2>&1 | sed -n '/^\[profile/,/^$/p' >/root/aws.conf
    "${as_busbar[@]}" busbar config check /etc/busbar/main.yaml
    start_node "the node serves" "${as_busbar[@]}" busbar serve --config /etc/busbar/main.yaml
    AWS_CONFIG_FILE=/root/aws.conf AWS_PAGER='' aws --endpoint-url http://127.0.0.1:8080 --profile shop sqs create-queue --queue-name kept
    busbar map
    local refusal
    if refusal=$(setpriv --reuid=nobody --regid=nogroup --clear-groups busbar map 2>&1); then die "anybody can use the admin API"; fi
    grep -q 'requires a bearer token' <<<"$refusal" || die "the admin API does not ask for a token: $refusal"
    stop_node
}

remove() {
    local said enabled=/etc/systemd/system/multi-user.target.wants
    say "Removing the package"
    apt-get remove -q -y busbar
    [ ! -e /usr/bin/busbar ] || die "the program is still there"
    [ -s /etc/busbar/main.yaml ] || die "the configuration is gone"
    [ -s /var/lib/busbar/main/rocksdb/CURRENT ] && [ -d /var/lib/busbar/main ] || die "the data is gone"
    say "Installing it again, and purging it"
    dpkg -i /root/busbar.deb
    start_node "the node serves" "${as_busbar[@]}" busbar serve --config /etc/busbar/main.yaml
    AWS_CONFIG_FILE=/root/aws.conf aws --endpoint-url http://127.0.0.1:8080 --profile shop sqs get-queue-url --queue-name kept
    stop_node
    echo SEALING_KEY=secret >/etc/busbar/main.env
    mkdir -p /var/lib/busbar/main/empty "$enabled"
    echo "ExecStart=/usr/local/bin/busbar serve" >/etc/systemd/system/busbar@.service
    ln -s ../busbar@.service "$enabled/busbar@own.service"
    said=$(apt-get purge -q -y busbar)
    printf '%s\n' "$said"
    [ ! -e /etc/busbar/main.yaml ] || die "the configuration is still there"
    [ -s /etc/busbar/main.env ] && [ -s /etc/busbar/identities.key ] && [ -s /etc/busbar/root.key ] || die "the keys are gone"
    [ -s /var/lib/busbar/main/rocksdb/CURRENT ] && [ -d /var/lib/busbar/main/empty ] || die "the data is gone"
    [ -e "$enabled/busbar@own.service" ] || die "a node of another program does not start any more"
    grep -q '/var/lib/busbar' <<<"$said" || die "the package does not say where the data is"
}

# image DIRECTORY: a node of the image, whose root is in DIRECTORY.
image() {
    data=$1/volume/data
    endpoint=http://127.0.0.1:8080
    start_node list-event-buses env -i HOME=/var/lib/busbar "$(command -v chroot)" --userspec=65532:65532 "$1/root" /usr/bin/busbar dev \
        --data /var/lib/busbar/data
    demonstrate
    stop_node
}

# unpacked ROOT DIRECTORY: a node of the archive, which is in a directory of that root. Every symbol is resolved at the start.
unpacked() {
    data=$1$2/data
    endpoint=http://127.0.0.1:8080
    start_node list-event-buses env -i LD_BIND_NOW=1 "$(command -v chroot)" --userspec=65534:65534 "$1" "$2/bin/busbar" dev --data "$2/data"
    demonstrate
    stop_node
}

# A cell from the archive, as systemd runs it, and an upgrade while it runs.
installed() {
    local command
    local unit=/usr/local/lib/systemd/system/busbar@.service
    PATH=/usr/local/bin:$PATH
    cd /root
    (umask 077 && tar -xzf busbar.tar.gz --no-same-permissions)
    busbar-*/install
    busbar init --address 127.0.0.1
    systemd-analyze verify --man=no busbar@hub.service
    systemctl enable busbar@hub
    read -ra command < <(sed -n 's/%i/hub/; s/^ExecStart=//p' "$unit")
    start_node "the node serves" "${as_busbar[@]}" "${command[@]}"
    busbar tenant add 111122223333 --name shop >/dev/null
    busbar-*/install
    rm -r busbar-*/
    stop_node
    start_node "the node serves" "${as_busbar[@]}" "${command[@]}"
    busbar tenant list | grep '111122223333 .* hosted'
    stop_node
}

"$@"
