import AWSWire
import Authorization
import EventModel
import IAM
import SansIO

/// Creates, reads, updates and deletes users, groups or roles.
struct IdentityOperations {
    let kind: IAMIdentity.Kind
    private var noun: String { kind.title }
    private var maximumNameLength: Int { kind == .group ? 128 : 64 }

    func all(_ store: IAMStore) -> [DeclaredOperation] {
        let target = IAMTarget(store, kind)
        var all = [
            new(store).create("Create\(noun)", create), IAMTarget(store).read("List\(noun)s", list),
            (kind == .role ? target.showingBoundary : target).change("Delete\(noun)") {
                _,
                identity,
                change throws(IAMError) in try change.delete(identity)
            },
        ]
        all += kind == .role ? roleOperations(target.showingBoundary) : [rename(target)]
        if kind == .user {
            all.append(IAMTarget(store, ["user"], find: IAMRequest.userOrCaller).read("GetUser", getUser))
        }
        guard kind != .group else { return all }
        return all + target.tagOperations(noun) { identity, change throws(IAMError) in try change.save(identity) }
    }

    private func roleOperations(_ target: IAMTarget<IAMIdentity>) -> [DeclaredOperation] {
        [
            target.read("GetRole") { request, role in
                var shown = request.show(role, withDetails: true).object ?? [:]
                let use = request.store.lastUse(ofRole: role, in: request.account)
                shown["RoleLastUsed"] = .object(
                    use.map { ["LastUsedDate": .date($0.time), "Region": .string($0.region)] } ?? [:]
                )
                return ["Role": .object(shown)]
            },
            target.create("UpdateRole") { request, role, change throws(IAMError) in
                var role = role
                try readSettings(of: &role, request)
                try change.save(role)
                return JSONObject()
            },
            target.create("UpdateRoleDescription") { request, role, change throws(IAMError) in
                var role = role
                role.description = try request.text("Description", 0...1_000)
                try change.save(role)
                return ["Role": request.show(role, withDetails: true)]
            },
            target.change("UpdateAssumeRolePolicy") { request, role, change throws(IAMError) in
                var role = role
                let text = try request.text("PolicyDocument")
                role.trust = try change.trustPolicy(validating: text, partition: request.partition)
                try change.save(role)
            },
        ]
    }

    private func new(_ store: IAMStore) -> IAMTarget<NewEntity> {
        let target = IAMTarget(store, new: kind.rawValue, field: "\(noun)Name", atMost: maximumNameLength)
        guard kind != .group else { return target }
        return target.showing(IAMRequest.boundaryKey, from: "PermissionsBoundary", required: false).tagging(noun)
    }

    private func create(_ request: IAMRequest, _ new: NewEntity, _ change: IAMTransaction) throws(IAMError)
        -> JSONObject?
    {
        var identity = change.newIdentity(kind, name: new.name, path: new.path)
        if !request.fields.policyARN.isEmpty { identity.boundary = try request.attachable() }
        identity.tags = request.fields.tags.tags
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

    private func getUser(_ request: IAMRequest, _ user: IAMIdentity?) -> JSONObject {
        if let user { return [noun: request.show(user, withDetails: true)] }
        let root = request.call.caller
        return [noun: .object(["UserId": .string(root.userID), "Arn": .string(root.arn), "CreateDate": .date(0)])]
    }

    private func list(_ request: IAMRequest, _: Void) throws(IAMError) -> JSONObject {
        let (page, prefix) = (try request.page(), try request.pathPrefix())
        // A filtered page reads a limited number of identities, so it may be short or empty without being the last.
        let window = prefix == "/" ? page.limit : 1_000
        let next = request.store.identities(kind, of: request.account, after: page.after ?? "", limit: window + 1)
        let matches = next.prefix(window).filter { $0.path.hasPrefix(prefix) }
        var size: PageSize = PageSize()
        var shown: [JSONValue] = []
        var steps: Int = 0
        for identity in matches.prefix(page.limit) where !size.isFull && steps <= WorkBudget.lowMark {
            shown.append(size.add(request.show(identity)))
            steps += identity.trust?.showingSteps ?? 0
        }
        request.call.work.charge(steps)
        let last = matches.count > shown.count ? matches[shown.count - 1] : next.count > window ? next[window - 1] : nil
        return page.output("\(noun)s", shown, continuingAfter: last?.name.lowercased())
    }

    /// The caller needs the permission for the new name too.
    private func rename(_ target: IAMTarget<IAMIdentity>) -> DeclaredOperation {
        target.with {
            $0.requiring("iam:Update\(noun)", on: kind.rawValue) { decoded throws(AWSError) in
                let request = IAMRequest(decoded.call, target.store)
                do throws(IAMError) {
                    let new = try renamed(decoded.address.get(), request)
                    return request.found(.success(new), as: new.arn(in: request.account), tags: new.tags).resource
                } catch {
                    throw AWSError(iam: error)
                }
            }
        }
        .change("Update\(noun)") { request, identity, change throws(IAMError) in
            try change.save(renamed(identity, request))
        }
    }

    private func renamed(_ identity: IAMIdentity, _ request: IAMRequest) throws(IAMError) -> IAMIdentity {
        var identity = identity
        if request.has("New\(noun)Name") {
            identity.name = try request.name("New\(noun)Name", atMost: maximumNameLength)
        }
        identity.path = try request.path("NewPath") ?? identity.path
        return identity
    }

    private func readSettings(of role: inout IAMIdentity, _ request: IAMRequest) throws(IAMError) {
        try request.refuse("MaxSigninSessionDuration")
        role.description = try request.description() ?? role.description
        if let seconds = try request.read({ $0.integer("MaxSessionDuration", range: 3_600...43_200) }) {
            role.maximumSessionSeconds = seconds
        }
    }
}
