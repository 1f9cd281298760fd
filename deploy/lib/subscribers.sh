# shellcheck shell=bash
# A retained bus has two subscribers with pull queues: one joins late and reads the past, and the other pauses and rewinds while the first goes
# on. Sourced by deploy/run, after common.sh and demonstration.sh.

# Writes the configuration of a node with three accounts into $place, and their profiles.
prepare_subscribers() {
    local entry secret
    openssl rand -hex 32 >"$place/root.key"
    cat >"$place/node.yaml" <<CONFIGURATION
cell: demo
node: demo-1
data: store
encryption: {rootKey: {file: root.key}}
store: {minimumFreeMegabytes: 64}
listeners: [{host: 127.0.0.1, port: 0}]
admin: {host: 127.0.0.1, port: 0}
log: {format: json}
accounts:
CONFIGURATION
    for entry in shop=111122223333 billing=444455556666 shipping=777788889999; do
        secret=$(openssl rand -hex 20)
        printf '  - {id: "%s", keys: [{id: AKIADEMO%s, secret: "%s"}]}\n' "${entry#*=}" "${entry#*=}" "$secret" >>"$place/node.yaml"
        printf '[profile %s]\nregion = us-east-1\nretry_mode = standard\nmax_attempts = 10\naws_access_key_id = AKIADEMO%s\naws_secret_access_key = %s\n' \
            "${entry%=*}" "${entry#*=}" "$secret" >>"$place/profiles"
    done
}

# await_subscribers WHAT COMMAND...: repeats a command until it succeeds.
await_subscribers() {
    local deadline=$((SECONDS + 120))
    until "${@:2}"; do
        if ! kill -0 "$serving" 2>/dev/null || [ "$SECONDS" -ge "$deadline" ]; then
            die "waited in vain for $1. The node has logged: $(cat "$place/log")"
        fi
        sleep 0.2
    done
}

# Shows a busbar command as one would type it, and runs it.
show_busbar() {
    local word line=busbar
    for word in "$@"; do
        [[ $word =~ ^[A-Za-z0-9_./:=,@%+-]+$ ]] || word=${word@Q}
        line+=" $word"
    done
    printf '\n$ %s\n' "$line"
    "$program" "$@"
}

publish_order() {
    show_busbar bus publish orders --source shop --detail-type placed "{\"order\":$1}" --profile shop
}

# receive_orders PROFILE NUMBER...: the next messages of the account's pull queue must be these orders, in this order.
receive_orders() {
    local number message sqs=("$BUSBAR_AWS" --endpoint-url "$endpoint" --profile "$1" sqs)
    for number in "${@:2}"; do
        message=$("${sqs[@]}" receive-message --queue-url "$1.fifo" --wait-time-seconds 20 \
            --query 'Messages[0].[ReceiptHandle,Body]' --output text)
        [[ $message == *'"detail":{"order":'"$number"'}'* ]] || die "$1 did not receive order $number, but: $message"
        "${sqs[@]}" delete-message --queue-url "$1.fifo" --receipt-handle="${message%%$'\t'*}"
        printf '\n$ aws sqs receive-message --queue-url %s.fifo --profile %s\nThe pull queue of %s has order %s.\n' "$1" "$1" "$1" "$number"
    done
}

show_subscribers() {
    local bus

    say "The account shop creates a bus that keeps its events, publishes order 1, and shares the bus with billing and shipping"
    show_busbar bus create orders --retention 7d --profile shop
    publish_order 1
    show_busbar subscription allow orders --account 444455556666 --account 777788889999 --profile shop
    bus=$("$program" bus list --profile shop | awk '$2 == "retained" {print $3}')

    say "Shipping subscribes from the first event, and pulls it with an ordinary SQS client"
    show_busbar subscription create shipping --bus "$bus" --from start --ordered --profile shipping
    receive_orders shipping 1

    say "Billing joins later, and reads the same past"
    show_busbar subscription create billing --bus "$bus" --from start --ordered --profile billing
    receive_orders billing 1

    say "Shipping pauses. The shop publishes order 2, and billing goes on"
    show_busbar subscription pause shipping --profile shipping
    publish_order 2
    receive_orders billing 2
    show_busbar subscription show shipping --profile shipping

    say "Shipping rewinds by an hour and resumes, to process order 1 again and catch up"
    show_busbar subscription rewind shipping --to 1h --profile shipping
    show_busbar subscription resume shipping --profile shipping
    receive_orders shipping 1 2
    show_busbar subscription list --profile shipping

    say "Billing exports the whole bus as JSON Lines"
    show_busbar subscription rewind billing --to start --profile billing
    show_busbar subscription read billing --profile billing
    say "The bus has stored each order once, and the queues have no copies. Neither team has needed the shop to read the past, or has held up the other"
}

# demonstrate_subscribers PROGRAM
demonstrate_subscribers() (
    program=$1
    place=$(mktemp -d)
    serving=
    trap 'if [ -n "$serving" ] && kill "$serving" 2>/dev/null; then wait "$serving" || true; fi; rm -rf "$place"' EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
    umask 077
    prepare_subscribers
    say "Demonstration, on a temporary node with three accounts"
    : >"$place/log"
    "$program" serve --config "$place/node.yaml" >"$place/log" 2>&1 &
    serving=$!
    await_subscribers "the start of the node" grep -q "the node serves" "$place/log"
    endpoint=http://$(sed -n '/"serving the API"/s/.*"address":"\([^"]*\)".*/\1/p' "$place/log")
    unset "${!AWS_@}"
    export AWS_CONFIG_FILE=$place/profiles AWS_SHARED_CREDENTIALS_FILE=/dev/null AWS_ENDPOINT_URL=$endpoint AWS_PAGER=
    show_subscribers
)
