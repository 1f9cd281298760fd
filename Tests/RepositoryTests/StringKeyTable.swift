/// The collections and hashable structures that may hold a plain `String`, by module.
///
/// Add one only if its text is the node's own, is validated as ASCII, is only shown, or is compared and hashed through `TextKey`.
enum StringKeyTable {
    static let names: [String: Set<String>] = [
        "AWSWire": [
            "AWSErrorKind", "Kind", "Warning", "bodyParsers", "branches", "bySigningName", "byTargetPrefix",
            "certificates", "keys", "operations", "parsers", "rootOnlyActions",
        ],
        "AccessPolicy": [
            "BusPermission", "Condition", "Patterns", "PolicyAction", "Statement", "UnreadableValue", "partialServices",
            "services",
        ],
        "AccountMigration": ["found", "leftOut"],
        "Archiving": ["ArchiveAddress", "ReplayAddress", "byRule", "ruleNames"],
        "Arrivals": ["rules"],
        "Assembly": ["limits"],
        "Authorization": ["roles", "users"],
        "Backups": ["archived", "files", "former", "found", "locked", "objects", "seen"],
        "Certificates": ["hosts", "others"],
        "CloudWatchAPI": ["ids"],
        "Cluster": ["acceptors", "failures", "verdicts"],
        "Consensus": ["CellMember"],
        "Deduplication": ["markers", "rows"],
        "Encryption": ["KeyedResource", "bound", "byCustomerKey"],
        "EventModel": ["ARN", "AccountRange", "NodeIdentity", "OrganizationPlace", "OrganizationScope"],
        "EventPattern": ["Failure", "numbers"],
        "EventTransform": ["InputPath", "InputVariable", "TransformContext", "paths"],
        "EventsAPI": ["ids", "isGiven"],
        "Explain": ["consumerNotes", "former", "missing"],
        "Functions": [
            "Finished", "FunctionAddress", "FunctionReference", "aliases", "invokeConfigs", "neededTargets", "policies",
            "roles", "targets",
        ],
        "Gateway": ["byAddress"],
        "HTTPTargets": ["regions", "repeats", "seen", "services", "waiting"],
        "IAM": [
            "NamedPolicy", "arns", "attachedPolicies", "formerNames", "found", "groups", "ids", "inlinePolicies",
            "keys", "openKeys", "principalIDs", "referrers", "textMap",
        ],
        "InspectionAPI": ["readableSchedules", "seen"],
        "KeyManagement": ["addresses", "aliasesByKey", "entries", "found", "resources"],
        "Logs": ["byKey", "merged", "sources"],
        "MQTT": ["BrokerProblem", "BrokerURL"],
        "Membership": ["CellIdentity"],
        "Metrics": ["MetricSubject"],
        "Partners": ["owners"],
        "PeerProtocol": ["FrameError", "Place", "Sender", "cells", "numbers", "services", "shares"],
        "Pipes": ["blockedGroups", "counts", "failed", "groups"],
        "Polling": ["pollers", "receipts", "removed", "runningGroups"],
        "Queues": ["QueueKey", "QueueTenant", "attempts"],
        "Replication": ["Member", "entries", "lines", "pending"],
        "Rollouts": [
            "Piece", "StateChange", "accounts", "attributes", "connected", "destinations", "edges", "excused",
            "expected", "labels", "lines", "manage", "members", "pairs", "rollouts", "rulesAwaitingBacklog",
            "selection", "selector", "statuses", "targetARNs", "targetAccounts", "unaffected", "variables",
        ],
        "Router": [
            "Key", "OrderBreak", "Place", "arns", "entries", "fields", "found", "handlers", "inboxes",
            "obstaclesOfSchedules", "partitions", "regions", "rules", "schedules", "verdicts", "waitingForKeys",
        ],
        "RuleCatalog": [
            "BusAddress", "ScheduledTarget", "buses", "namesByTarget", "numbers", "regions", "rules", "undecodable",
        ],
        "SansIO": [
            "CertificateIdentity", "HTTPClientFailure", "HTTPConnectionInfo", "HTTPField", "Head", "NodeEndpoint",
            "PeerAddress", "TextKey", "UploadRoute",
        ],
        "Scheduler": ["Place", "ScheduleAddress", "SchedulePath", "deleting", "known", "lines", "rows", "taken"],
        "Schedules": ["ScheduleError"],
        "ServiceHosting": ["actions", "served"],
        "ServiceKit": ["Kind", "index", "prefixes"],
        "Sessions": ["Key"],
        "SigV4": ["Scope"],
        "Trust": [
            "EdgeSerial", "accounts", "adding", "addresses", "all", "changedCells", "credentials", "done", "edges",
            "gateways", "granted", "handlers", "heard", "held", "keys", "kinds", "known", "labels", "members", "names",
            "nodes", "obstacles", "others", "peers", "permits", "retired", "revokedNames", "routes", "seeds", "seen",
            "settled", "subtrees", "taken", "unsavedPermits", "versions", "withdrawals",
        ],
        "WebhookSources": ["changed"],
        "Webhooks": ["texts"],
    ]
}
