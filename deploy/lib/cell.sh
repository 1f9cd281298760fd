# One cell of three nodes on loopback, whose active node is killed under load. Sourced by deploy/run, which sets $busbar,
# $stop_after and $root.

cell=$root/data/cell
members=(west-1 west-2 west-3)
account=111122223333
access_key=AKIAEXAMPLEWEST00000
declare -A member_pids=()

# member_port NAME KIND: each node has its own ports.
member_port() {
    local base
    case $2 in
        api) base=8140 ;;
        admin) base=8150 ;;
        peers) base=8160 ;;
    esac
    echo $((base + ${1#west-} + member_offset))
}

choose_member_ports() {
    local name kind taken
    for member_offset in 0 100 200 300 400 500; do
        taken=
        for name in "${members[@]}"; do
            for kind in api admin peers; do
                if port_is_taken "$(member_port "$name" "$kind")"; then taken=$(member_port "$name" "$kind"); fi
            done
        done
        [ -n "$taken" ] || return 0
        say "Port $taken is in use; trying others"
    done
    die "no free ports between 8141 and 8663"
}

# Certificates, a secret and a configuration for each node. They differ in the node's name, ports and paths only.
prepare_members() {
    local name all= nodes=()
    mkdir -p "$cell/etc"
    chmod 700 "$cell" "$cell/etc"
    say "Certificates of three nodes of the cell west in ${cell#"$root"/}/etc"
    for name in "${members[@]}"; do
        nodes+=("west/$name=$account")
        all+="${all:+, }$name: \"127.0.0.1:$(member_port "$name" peers)\""
    done
    "$root/certs/make-cluster-certs" "$cell/etc" "${nodes[@]}"
    (umask 077 && { [ -s "$cell/etc/secret" ] || openssl rand -hex 20 >"$cell/etc/secret"; })
    (umask 077 && { [ -s "$cell/etc/root.key" ] || openssl rand -hex 32 >"$cell/etc/root.key"; })
    export BUSBAR_ADMIN_TOKEN_FILE=$cell/etc/admin.token
    (umask 077 && { [ -s "$BUSBAR_ADMIN_TOKEN_FILE" ] || openssl rand -hex 32 >"$BUSBAR_ADMIN_TOKEN_FILE"; })
    for name in "${members[@]}"; do
        if [ -d "$cell/$name" ] && ! grep -qsF "members: {$all}" "$cell/etc/$name.yaml"; then
            say "$name has other ports than before, and a cell remembers them: it begins without its former data"
            rm -rf "${cell:?}/$name"
        fi
        cat >"$cell/etc/$name.yaml" <<CONFIGURATION
cell:
  name: west
  members: {$all}
node: $name
data: $cell/$name
encryption: {rootKey: {file: $cell/etc/root.key}}
trustDomain: busbar.local
listeners:
  - {host: 127.0.0.1, port: $(member_port "$name" api)}
admin:
  host: 127.0.0.1
  port: $(member_port "$name" admin)
  users:
    - {name: admin, role: operator, tokenFile: $BUSBAR_ADMIN_TOKEN_FILE}
peers:
  host: 127.0.0.1
  port: $(member_port "$name" peers)
  certificate: $cell/etc/$name.pem
  key: $cell/etc/$name.key
  roots: $cell/etc/ca.pem
  revocationLists: [$cell/etc/crl.pem]
accounts:
  - id: "$account"
    keys:
      - {id: $access_key, secretFile: $cell/etc/secret}
CONFIGURATION
        "$busbar" config check "$cell/etc/$name.yaml"
    done
    say "The configuration of $name; the others differ in name, ports and paths"
    cat "$cell/etc/$name.yaml"
}

start_member() {
    "$busbar" serve --config "$cell/etc/$1.yaml" >>"$cell/$1.log" 2>&1 &
    member_pids[$1]=$!
    echo "${member_pids[$1]}" >"$cell/$1.pid"
    echo "$1 runs as process ${member_pids[$1]}; its log is ${cell#"$root"/}/$1.log"
}

stop_members() {
    local name
    for name in "${members[@]}"; do
        [ -n "${member_pids[$name]:-}" ] || continue
        stop_process "${member_pids[$name]}"
        wait "${member_pids[$name]}" 2>/dev/null || true
        unset "member_pids[$name]"
        rm -f "$cell/$name.pid"
    done
}

stop_earlier_members() {
    local name earlier
    for name in "${members[@]}"; do
        earlier=$(cat "$cell/$name.pid" 2>/dev/null) || continue
        if [ -n "$earlier" ] && [[ $(readlink "/proc/$earlier/exe" 2>/dev/null) == */busbar* ]]; then
            say "Stopping the node $name of an earlier run (process $earlier)"
            stop_process "$earlier"
        fi
        rm -f "$cell/$name.pid"
    done
}

# cell_status NAME: what a node says of the cell.
cell_status() {
    printf '\n$ busbar cell status --admin http://127.0.0.1:%s\n' "$(member_port "$1" admin)"
    "$busbar" cell status --admin "http://127.0.0.1:$(member_port "$1" admin)" || true
}

# Waits until the cell stands the loss of any node, and sets $active.
await_whole_cell() {
    local name tries=0
    while [ $((tries += 1)) -lt 600 ]; do
        for name in "${members[@]}"; do
            if "$busbar" cell status --admin "http://127.0.0.1:$(member_port "$name" admin)" >/dev/null 2>&1; then
                active=$(sed 's/^/Authorization: Bearer /' "$BUSBAR_ADMIN_TOKEN_FILE" |
                    curl -fs -H @- "http://127.0.0.1:$(member_port "$name" admin)/cell" |
                    "$BUSBAR_PYTHON" -c 'import json, sys; print(json.load(sys.stdin)["active"] or "")')
                [ -z "$active" ] || return 0
            fi
            [ -z "${member_pids[$name]:-}" ] || kill -0 "${member_pids[$name]}" 2>/dev/null ||
                die "the node $name ended; see ${cell#"$root"/}/$name.log"
        done
        sleep 0.1
    done
    cell_status west-1
    die "the cell is not complete after a minute; its logs are in ${cell#"$root"/}"
}

demonstrate_cell() {
    local name endpoints=()
    for name in "${members[@]}"; do endpoints+=("http://127.0.0.1:$(member_port "$name" api)"); done
    say "Events are put at all three addresses, and a rule sends them to a queue. Then the leader, $active, is killed"
    AWS_ACCESS_KEY_ID=$access_key AWS_SECRET_ACCESS_KEY=$(cat "$cell/etc/secret") PYTHONDONTWRITEBYTECODE=1 \
        "$BUSBAR_PYTHON" "$root/deploy/lib/cell_demonstration.py" "$account" "${member_pids[$active]}" "${endpoints[@]}" ||
        die "the demonstration failed; the logs of the nodes are in ${cell#"$root"/}"
    wait "${member_pids[$active]}" 2>/dev/null || true
    unset "member_pids[$active]"
    for name in "${members[@]}"; do [ "$name" = "$active" ] || break; done
    cell_status "$name"

    say "$active is started again, and gets what it has missed"
    start_member "$active"
    await_whole_cell
    cell_status west-1
}

run_cell() {
    local name
    unset AWS_PROFILE AWS_SESSION_TOKEN AWS_ENDPOINT_URL
    stop_earlier_members
    choose_member_ports
    prepare_members
    say "Starting three nodes"
    trap stop_members EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
    for name in "${members[@]}"; do start_member "$name"; done
    await_whole_cell
    cell_status west-1
    demonstrate_cell
    if [ "$stop_after" = yes ]; then
        say "Stopping the nodes, as --exit asks"
        stop_members
        return
    fi
    cat <<INSTRUCTIONS

==> The nodes keep running; Ctrl-C stops them. In another terminal:

  export AWS_ACCESS_KEY_ID=$access_key AWS_SECRET_ACCESS_KEY=\$(cat $cell/etc/secret) AWS_DEFAULT_REGION=us-east-1
  $(display_aws) --endpoint-url http://127.0.0.1:$(member_port west-2 api) events list-rules     # any of the three addresses
  export BUSBAR_ADMIN_TOKEN_FILE=$BUSBAR_ADMIN_TOKEN_FILE
  $busbar cell status --admin http://127.0.0.1:$(member_port west-1 admin)
  $busbar cell hand-over --admin http://127.0.0.1:$(member_port west-1 admin)
  kill -9 \$(cat $cell/west-1.pid)     # and start it again:
  $busbar serve --config $cell/etc/west-1.yaml

INSTRUCTIONS
    wait
}
