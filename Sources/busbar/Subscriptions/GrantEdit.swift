import AccessReview
import EventModel
import SansIO

/// What one `allow` or `disallow` makes of the policy of a bus, and what that means for access. It makes no call.
struct GrantEdit {
    let bus: any GrantingBus
    let before: EditedPolicy
    private(set) var after: EditedPolicy
    /// Those that the command names.
    let holders: [GrantHolder]
    /// The named holders whose statements have changed.
    private(set) var changed: [GrantHolder] = []
    /// Nil for `disallow`.
    private let limitRequest: LimitRequest?

    init(allowing holders: [GrantHolder], with request: LimitRequest, on bus: any GrantingBus, in policy: EditedPolicy)
        throws
    {
        self.init(holders, request, bus, policy)
        for holder in holders {
            let former: [JSONValue] = after.statements
            if !isGranted(holder, in: after) || !request.forms.isEmpty { try after.enableVariables() }
            try list(.init(allowing: holder.kind)).set(holder.id, isListed: true, in: &after)
            try list(.exclusions).set(holder.id, isListed: false, in: &after)
            for form in request.forms {
                let limit: GrantLimit? = request.limit(form, replacing: limits(of: holder, in: after))
                try GrantLimits(kind: holder.kind, bus: bus.identifier).set(limit, as: form, of: holder.id, in: &after)
            }
            try request.checkUnhidden(under: limits(of: holder, in: after))
            if after.statements != former { changed.append(holder) }
        }
    }

    /// Limits stay, so that neither another statement nor a later `allow` gives a holder more than it had.
    ///
    /// With `excludes`, an account that other statements may admit gets a Deny. An organization gets none: that would also stop the owner
    /// and the accounts that are allowed by their IDs.
    init(disallowing holders: [GrantHolder], excludes: Bool, on bus: any GrantingBus, in policy: EditedPolicy) throws {
        self.init(holders, nil, bus, policy)
        for holder in holders {
            let former: [JSONValue] = after.statements
            let allowed: GrantList = list(.init(allowing: holder.kind))
            if allowed.isIntact(in: after) { try allowed.set(holder.id, isListed: false, in: &after) }
            if excludes, holder.kind == .account, try !admission(of: holder, in: after).admitting().isEmpty {
                try list(.exclusions).set(holder.id, isListed: true, in: &after)
            }
            if after.statements != former { changed.append(holder) }
        }
    }

    private init(_ holders: [GrantHolder], _ request: LimitRequest?, _ bus: any GrantingBus, _ policy: EditedPolicy) {
        self.bus = bus
        self.holders = holders
        before = policy
        after = policy
        limitRequest = request
    }

    func list(_ name: GrantList.Name) -> GrantList { GrantList(name: name, bus: bus) }

    func limits(of holder: GrantHolder, in policy: EditedPolicy) -> [GrantLimit] {
        GrantLimits(kind: holder.kind, bus: bus.identifier).limits(of: holder.id, in: policy)
    }

    func admission(of holder: GrantHolder, in policy: EditedPolicy) -> PolicyAdmission {
        PolicyAdmission(holder: holder, bus: bus, policy: policy)
    }

    /// Whether the policy has said anything about a holder: it admits, denies or limits it.
    func knows(_ holder: GrantHolder) throws -> Bool {
        try changed.contains(holder) || !limits(of: holder, in: before).isEmpty
            || !admission(of: holder, in: before).denying().isEmpty
    }

    /// Compares the access of everybody whom either policy names.
    func change() throws -> AccessChange {
        var former: Set<AccessEntry> = []
        var later: Set<AccessEntry> = []
        for holder in holders + bystanders {
            former.formUnion(try entries(of: holder, in: before))
            later.formUnion(try entries(of: holder, in: after))
        }
        return AccessChange(before: former, after: later, request: request(from: former))
    }

    private var bystanders: [GrantHolder] {
        GrantHolder.Kind.allCases.flatMap { kind -> [GrantHolder] in
            let ids: [String] = [before, after].flatMap {
                list(.init(allowing: kind)).members(in: $0)
                    + GrantLimits(kind: kind, bus: bus.identifier).members(in: $0)
                    + (kind == .account ? list(.exclusions).members(in: $0) : [])
            }
            return Set(ids).map { GrantHolder(kind: kind, id: $0) }.filter { !holders.contains($0) }
        }
    }

    private func isGranted(_ holder: GrantHolder, in policy: EditedPolicy) -> Bool {
        list(.init(allowing: holder.kind)).members(in: policy).contains(holder.id)
            && !list(.exclusions).members(in: policy).contains(holder.id)
    }

    private func entries(of holder: GrantHolder, in policy: EditedPolicy) throws -> Set<AccessEntry> {
        let words = GrantEntries(holder: holder)
        let compared: [GrantLimit] = limits(of: holder, in: before) + limits(of: holder, in: after)
        var entries: Set<AccessEntry> = words.entries(of: limits(of: holder, in: policy), comparing: compared)
        let admission: PolicyAdmission = admission(of: holder, in: policy)
        let isNamed: Bool = holders.contains(holder)
        if isNamed, limitRequest == nil {
            if try !admission.admitting().isEmpty { entries.insert(words.grant) }
        } else if isGranted(holder, in: policy) {
            entries.insert(words.grant)
        } else if isNamed {
            entries.formUnion(try admission.choosingEvents().map(words.conditions(of:)))
        } else if list(.exclusions).members(in: policy).contains(holder.id) {
            entries.insert(words.exclusion)
        }
        return entries
    }

    private func request(from former: Set<AccessEntry>) -> AccessIntent {
        var request = AccessIntent()
        for holder in holders {
            let words = GrantEntries(holder: holder)
            guard let limits = limitRequest else {
                request.removes.insert(words.grant)
                continue
            }
            request.adds.formUnion([words.grant] + (limits.hiding?.names ?? []).map(words.hiding))
            request.removes.formUnion((limits.unhiding?.names ?? []).map(words.hiding))
            let own: Set<AccessEntry> = former.filter { $0.holder == holder.description && $0.kind == .limit }
            if limits.removesAll { request.removes.formUnion(own) }
            // A new grant overrides the conditions of other statements.
            if limits.pattern != nil || !(limits.show + limits.unhide).isEmpty || !former.contains(words.grant) {
                request.replaces.insert(.init(.limit, holder: holder.description))
            }
            if !limits.show.isEmpty { request.replaces.insert(.init(.share, holder: holder.description)) }
        }
        return request
    }
}

/// Describes the access of one holder as entries.
private struct GrantEntries {
    let holder: GrantHolder

    var grant: AccessEntry { entry(.grant, "the permission to subscribe") }
    var exclusion: AccessEntry { entry(.limit, "its exclusion") }

    func hiding(_ field: String) -> AccessEntry { entry(.limit, "the hiding of \(field)") }

    func conditions(of statement: JSONValue) -> AccessEntry {
        entry(.limit, "the conditions of \(statement.statementName)")
    }

    /// Patterns and lists of fields overlap. So both states say which of all `compared` patterns they obey, and which fields they show.
    func entries(of limits: [GrantLimit], comparing compared: [GrantLimit]) -> Set<AccessEntry> {
        let lists: [GrantLimit] = limits.filter { $0.form == .show }
        var entries: [AccessEntry] = limits.filter { $0.form == .hide }.flatMap(\.names).map(hiding)
        if !lists.isEmpty { entries.append(entry(.limit, "a list of fields")) }
        for other in compared where other.form == .show {
            let shown: [String] = other.names.filter { name in lists.allSatisfy { $0.shows(name, of: other) } }
            entries += shown.map { entry(.share, "the field \($0)") }
        }
        for other in compared where other.form == .only {
            guard limits.contains(where: { $0.form == .only && $0.implies(other) }) else { continue }
            entries.append(entry(.limit, "the pattern \(other.names.joined(separator: " or "))"))
        }
        return Set(entries)
    }

    private func entry(_ kind: AccessEntry.Kind, _ item: String) -> AccessEntry {
        AccessEntry(kind, holder: holder.description, item: item)
    }
}
