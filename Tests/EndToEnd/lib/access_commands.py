"""The commands that the test of access does not draw. Every other command of the program must have an action."""

# Commands that change no access, by the reason.
HARMLESS = {
    "it only reads": [
        "account list", "archive export", "archive search", "backup verify", "bus catalog", "bus check", "bus list", "bus schema", "bus show",
        "cell may-restart", "cell registry", "cell status", "cluster balance", "cluster keys list", "cluster members", "cluster watch",
        "config check", "config get", "config history", "destination list", "destination show", "dlq export", "dlq list", "dlq peek", "doctor",
        "edge crl", "edge list", "encryption status", "events", "explain", "export", "fleet show", "fleet status", "guardrail list",
        "guardrail show", "iam list", "iam team list", "key list", "kit list", "kit show", "map", "network list", "policy explain",
        "policy simulate", "principal list", "principal show", "rotate show", "rotate status", "source list", "source show", "stack diff",
        "stack export", "stack list", "stack show", "store check", "subscription list", "subscription show", "subscription subscribers", "tail",
        "tenant grants", "tenant list", "tenant usage", "top",
    ],
    "it changes no node": [
        "env", "expression test", "help", "key token", "metrics", "openapi", "pattern test", "policy check", "schedule next", "simulate", "version",
    ],
    "it sends or deletes events, within the rights of its caller": [
        "archive import", "bench fleet", "bench uplinks", "bus publish", "dlq purge", "dlq redrive", "function run", "replay",
        "subscription read",
    ],
    "it changes a resource, but no policy or credential of an account": [
        "bus create", "destination create", "destination delete", "destination pause", "destination resume", "destination settings",
        "destination update",
    ],
    "it changes how much is kept or served, but not for whom": ["dlq keep", "drain", "subscription when-full", "tenant quotas"],
    "it changes how data is stored": [
        "backup disable", "backup enable", "cell force-purge", "encryption enable", "kit rehearsed", "store scrub",
    ],
    "it changes where a cell runs, or which member leads": ["cell hand-over", "cell set-address", "cluster leave"],
    "it runs a node for development, with accounts of its own": ["dev"],
    "it restarts nodes, as the test does with `serve`": ["cell restart", "cluster update-pods"],
}

# Commands that change access, but need an installation of `busbar init`, or several edges. Each has the test that covers it.
COVERED_ELSEWHERE = {
    # The revocation needs consent, and the gateway's requests are then refused.
    "cell gateway": "installation/installed_gateway.py",
    # A token admits one machine, and none once it is revoked.
    "cell invite": "installation/joining.py",
    "cell revoke-token": "installation/joining.py",
    # Every leader refuses each certificate of a revoked node or a retired cell, also after failovers and restores.
    "cell retire": "../Simulator/SimulationTests/TrustRunTests.swift",
    "cell revoke": "../Simulator/SimulationTests/TrustRunTests.swift",
    # The keys and the grants of the tenants go on working.
    "cluster grow": "installation/group_growth.py",
    # Only the revision to which `fleet apply` had consent goes on.
    "fleet resume": "../APIs/RolloutsTests/Centre/RolloutTests.swift",
    # A second call changes nothing.
    "init": "installation/installation.py",
    # Events of cells and edges go on arriving, and the former CA is revoked or no longer trusted.
    "rotate edge-ca": "installation/rotation.py",
    "rotate node-ca": "installation/rotation.py",
    "rotate root-ca": "installation/rotation.py",
    # A cell gets nothing by asking, and a certificate with a withdrawn grant is refused.
    "tenant grant": "installation/grants.py",
}
