# shellcheck shell=bash
# A publisher has two subscribers, of which one fails and is repaired while the other goes on. Sourced by deploy/run, after
# common.sh and demonstration.sh.
#
# This has a temporary node: a subscription creates a role, which would end the placeholder roles that the quickstart uses.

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
    show --profile shop events put-events --query FailedEntryCount --entries \
        '[{"EventBusName":"orders","Source":"shop","DetailType":"placed","Detail":"{\"order\":'"$1"'}"}]'
}

# receive_order PROFILE NUMBER
receive_order() {
    local body
    # A received message stays hidden, so that the next call gets the next order.
    body=$("$BUSBAR_AWS" --endpoint-url "$endpoint" --profile "$1" sqs receive-message --queue-url orders \
        --wait-time-seconds 20 --visibility-timeout 3600 --query 'Messages[0].Body' --output text)
    [[ $body == *'"detail":{"order":'"$2"'}'* ]] || die "$1 did not receive order $2, but: $body"
    printf '\nThe queue of %s has order %s.\n' "$1" "$2"
}

has_letter() {
    [[ $("$program" dlq peek "$1" --profile shipping) == *NO_PERMISSIONS* ]]
}

show_subscribers() {
    local rule=arn:aws:events:us-east-1:111122223333:rule/orders/shipping
    local wanted=(--bus arn:aws:events:us-east-1:111122223333:event-bus/orders --pattern '{"source":["shop"]}' --queue orders)

    say "The account shop opens its bus to the accounts billing and shipping"
    show --profile shop events create-event-bus --name orders --output text
    show_busbar subscription allow orders --account 444455556666 --profile shop
    show_busbar subscription allow orders --account 777788889999 --profile shop

    say "Each subscribes with a pattern and a queue"
    show_busbar subscription create billing "${wanted[@]}" --profile billing
    show_busbar subscription create shipping "${wanted[@]}" --profile shipping

    say "Shipping breaks its role. The shop publishes order 1, and billing is not affected"
    show --profile shipping iam delete-role-policy --role-name subscription-shipping --policy-name subscription
    publish_order 1
    receive_order billing 1

    say "Both sides see the failure, and the event is kept"
    await_subscribers "the dead letter" has_letter "$rule"
    show_busbar subscription subscribers orders --profile shop
    show_busbar subscription show "$rule" --profile shipping

    say "Shipping repairs its subscription with the same command, and gets what it has missed"
    show_busbar subscription create shipping "${wanted[@]}" --profile shipping
    show_busbar dlq redrive "$rule" --profile shipping
    receive_order shipping 1

    say "The shop publishes order 2"
    publish_order 2
    receive_order billing 2
    receive_order shipping 2
    say "Both subscribers have both orders. The failure of one has cost the other and the publisher nothing"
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
