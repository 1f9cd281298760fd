import EventModel
import NodeSettings
import SansIO

/// The role that each route of the admin API requires. Whatever is not listed requires an operator.
enum AdminRoutes {
    /// By method and path. A path that ends with a slash stands for everything below it.
    private static let roles: [String: AdminRole] = [
        "GET /metrics": .viewer, "GET /map": .viewer, "POST /overview": .viewer,
        "GET /accounts": .viewer, "GET /accounts/": .viewer,
        "GET /iam/": .viewer,
        "GET /quotas": .viewer, "GET /certificates": .viewer, "POST /console/session": .viewer,
        "POST /policy/explain": .viewer, "POST /policy/simulate": .viewer,
        "GET /cluster": .viewer, "GET /cluster/events": .viewer, "GET /cluster/accounts/": .viewer,
        "GET /cell": .viewer, "GET /cell/members": .viewer, "GET /store": .viewer, "GET /cell/state": .viewer,
        "GET /drain": .viewer, "GET /backup": .viewer, "GET /moves/": .viewer, "GET /replays/": .viewer,
        "GET /drain/": .viewer, "GET /doctor": .viewer,
        "GET /edges": .viewer, "GET /edges/revocations": .viewer, "GET /load": .viewer,
        "GET /encryption": .viewer, "GET /encryption/check": .viewer,
        // These show the contents of events.
        "GET /explain/": .operator, "POST /tail": .operator, "POST /archives/export": .operator,
        "POST /dead-letters": .operator,
        // These change something.
        "POST /iam/keys": .operator,
        "POST /cluster/leave": .operator, "POST /cluster/keys": .operator,
        "POST /cell/members": .operator, "POST /cell/hand-over": .operator,
        "POST /drain": .operator, "POST /backup": .operator, "POST /moves": .operator, "POST /replays": .operator,
        "POST /archives/import": .operator, "POST /config/reload": .operator, "POST /store/scrub": .operator,
        "POST /drain/": .operator, "POST /cell/invitations": .operator,
        "POST /edges/invitations": .operator, "POST /edges/revocations": .operator,
        "POST /encryption/enable": .operator, "POST /encryption/rotate": .operator,
        // The command asks for the status first, so a viewer is refused before any file changes.
        "GET /purges/": .operator, "POST /purges": .operator,
    ]

    /// The method and the path of a request. HEAD counts as GET.
    static func route(of request: HTTPRequest) -> String {
        "\(request.method == "HEAD" ? "GET" : request.method) \(request.target.prefix { $0 != "?" })"
    }

    /// Whether a request is a health probe, which needs no credentials.
    static func isProbe(_ request: HTTPRequest) -> Bool { ["GET /livez", "GET /readyz"].contains(route(of: request)) }

    /// The entry of the table that covers a request; nil if there is none.
    static func entry(for request: HTTPRequest) -> String? {
        let route = route(of: request)
        return roles.keys.first { $0.hasSuffix("/") ? route.hasPrefix($0) : route == $0 }
    }

    static func role(for request: HTTPRequest) -> AdminRole {
        guard let entry = entry(for: request) else { return .operator }
        // Listing the queues and counting their letters shows no events.
        if entry == "POST /dead-letters", let body = request.jsonBody,
            body["action"] == nil || body["action"]?.string == "count"
        {
            return .viewer
        }
        return roles[entry] ?? .operator
    }
}
