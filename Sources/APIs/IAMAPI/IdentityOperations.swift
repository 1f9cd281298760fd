import AWSWire
import EventModel
import IAM

/// Creates, reads, updates and deletes users, groups or roles.
struct IdentityOperations {
    let kind: IAMIdentity.Kind
    private var noun: String { kind.title }
    private var maximumNameLength: Int { kind == .group ? 128 : 64 }

    var all: [String: IAMOperation] {
        var all: [String: IAMOperation] = [:]
        if kind != .group {
            all = TagOperations.all(noun) { request throws(IAMError) in
                try request.identity(kind)
            } save: { identity, change throws(IAMError) in
                try change.save(identity)
            }
            all["Get\(noun)"] = .read(get)
        }
        all["Create\(noun)"] = .create(create)
        all["List\(noun)s"] = .read(list)
        all["Update\(noun)"] = kind == .role ? .create(updateRole) : .change(rename)
        all["Delete\(noun)"] = .change { request, change throws(IAMError) in try change.delete(request.identity(kind)) }
        guard kind == .role else { return all }
        all["UpdateRoleDescription"] = .create { request, change throws(IAMError) in
            var role = try request.identity(.role)
            role.description = try request.text("Description", 0...1_000)
            try change.save(role)
            return ["Role": request.show(role, withDetails: true)]
        }
        all["UpdateAssumeRolePolicy"] = .change { request, change throws(IAMError) in
            var role = try request.identity(.role)
            role.trust = try change.trustPolicy(
                validating: request.text("PolicyDocument"),
                partition: request.partition
            )
            try change.save(role)
        }
        return all
    }

    private func create(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) -> JSONObject? {
        let name = try request.name("\(noun)Name", atMost: maximumNameLength)
        var identity = change.newIdentity(kind, name: name, path: try request.path() ?? "/")
        let boundary =
            kind != .group && request.has("PermissionsBoundary") ? try request.arn("PermissionsBoundary") : nil
        try request.authorize(on: identity.arn(in: request.account), policies: [IAMRequest.boundaryKey: boundary])
        if let boundary { identity.boundary = try request.attachable(boundary) }
        if kind != .group { identity.tags = try request.initialTags(of: identity.arn(in: request.account)) }
        if kind == .role {
            identity.trust = try change.trustPolicy(
                validating: request.text("AssumeRolePolicyDocument"),
                partition: request.partition
            )
            try readSettings(of: &identity, request)
        }
        try change.save(identity)
        return [noun: request.show(identity, withDetails: true)]
    }

    private func get(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        if let found = kind == .user ? try request.userOrCaller() : try request.identity(kind) {
            return [noun: request.show(found, withDetails: true)]
        }
        let root = request.call.caller
        return [noun: .object(["UserId": .string(root.userID), "Arn": .string(root.arn), "CreateDate": .date(0)])]
    }

    private func list(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        try request.authorize()
        let (page, prefix) = (try request.page(), try request.pathPrefix())
        // A filtered page reads a limited number of identities, so it may be short or empty without being the last.
        let window = prefix == "/" ? page.limit : 1_000
        let next = request.store.identities(kind, of: request.account, after: page.after, limit: window + 1)
        let matches = next.prefix(window).filter { $0.path.hasPrefix(prefix) }
        let last = matches.count > page.limit ? matches[page.limit - 1] : next.count > window ? next[window - 1] : nil
        var response = MarkerPage.response(continuingAfter: last?.name.lowercased())
        response["\(noun)s"] = .array(matches.prefix(page.limit).map { request.show($0) })
        return response
    }

    private func rename(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) {
        var identity = try request.identity(kind)
        if request.has("New\(noun)Name") {
            identity.name = try request.name("New\(noun)Name", atMost: maximumNameLength)
        }
        identity.path = try request.path("NewPath") ?? identity.path
        try request.authorize(on: identity.arn(in: request.account), tags: identity.tags)
        try change.save(identity)
    }

    private func updateRole(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) -> JSONObject? {
        var role = try request.identity(.role)
        try readSettings(of: &role, request)
        try change.save(role)
        return JSONObject()
    }

    private func readSettings(of role: inout IAMIdentity, _ request: IAMRequest) throws(IAMError) {
        role.description = try request.description() ?? role.description
        if let seconds = try request.read({ $0.integer("MaxSessionDuration", range: 3_600...43_200) }) {
            role.maximumSessionSeconds = seconds
        }
    }
}
