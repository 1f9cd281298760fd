import EventModel
import SansIO
import StackCalls
import StackResources

/// What is in the place of an entry.
enum Sighting {
    /// With the version of the entry by which it was found.
    case own(LiveResource, Settings)
    case gone
    /// Somebody else has made a resource there.
    case foreign

    var live: LiveResource? {
        if case .own(let live, _) = self { live } else { nil }
    }
}

/// Which data a deletion may destroy.
enum DataConsent {
    case nothing
    /// A key, whose deletion can be cancelled.
    case keys
    /// Also an archive that counts no events.
    case nominal
    case everything

    func covers(_ contents: String, of entry: Entry) -> Bool {
        // A rollback must end the deliveries of a new subscriber. Its backlog stays on the bus.
        if entry.type == Activity.subscriber, entry.role == .new { return true }
        return switch self {
        case .nothing: false
        case .keys: entry.type == "AWS::KMS::Key"
        case .nominal: entry.type == "AWS::KMS::Key" || contents.hasBytePrefix("an archive of 0 ")
        case .everything: true
        }
    }
}

/// Reads and changes the resources of one stack, and only those. Each operation begins with a read, so it can be repeated.
struct Inspector {
    /// What the later calls of a creation add, where the first one cannot set a mark.
    private static let laterParts: [String] = Placement.holderLists + ["Policies", "ManagedPolicyArns", "Targets"]

    var site: ResourceSite
    let names: StackNames
    /// The properties that were changed outside the stack and stay so, by the key of their entry.
    var leftDrift: [TextKey: [String]] = [:]
    /// The resources of the stack, by logical id.
    private var resources: [TextKey: [Entry]] = [:]

    init(of record: StackRecord, named name: String, at site: ResourceSite) {
        self.site = site
        names = StackNames(stack: name, token: record.token)
        for entry in record.entries.values { resources[TextKey(entry.logicalID), default: []].append(entry) }
    }

    func spec(_ entry: Entry, _ properties: JSONObject) -> ResourceSpec {
        ResourceSpec(owner: names.owner(of: entry), properties: properties)
    }

    func type(of entry: Entry) throws(CallFailure) -> any ResourceType {
        guard let type = ResourceTypes.named(entry.type) else {
            throw CallFailure(.refused, "This version of busbar does not know the type \(entry.type).")
        }
        return type
    }

    func sight(_ entry: Entry) throws(CallFailure) -> Sighting {
        var result: Sighting = .gone
        for settings in entry.versions {
            switch try sight(entry, as: settings) {
            case .own(let live, _): return .own(live, settings)
            case .foreign: result = .foreign
            case .gone: break
            }
        }
        return result
    }

    /// What is in the place of a resource that is about to be created.
    func occupant(of entry: Entry, _ properties: JSONObject) throws(CallFailure) -> LiveResource? {
        try type(of: entry).read(spec(entry, properties), identity: nil, at: site)
    }

    /// Gives the resource these properties, and removes what any other version has added. Nil if it is gone or foreign.
    ///
    /// A policy is not taken from the holders in `spared`.
    func converge(_ entry: Entry, to target: Settings, revealed: JSONObject, sparing spared: Set<TextKey> = [])
        throws(CallFailure) -> ResourceIdentity?
    {
        var entry: Entry = entry
        var result: ResourceIdentity?
        let type: any ResourceType = try type(of: entry)
        let left: [String] = leftDrift[entry.key] ?? []
        let owner: String = names.owner(of: entry)
        func update(_ live: LiveResource, from had: JSONObject) throws(CallFailure) -> ResourceIdentity {
            let former: ResourceSpec = ResourceSpec(owner: owner, properties: live.keeping(left, in: had))
            let goal: ResourceSpec = ResourceSpec(owner: owner, properties: live.keeping(left, in: revealed))
            return try type.update(live, from: former, to: goal, at: site)
        }
        let formers: [Settings] = entry.versions.reversed().filter { $0 != target }
        // What one version has added looks like another's work to the next, until that version has been passed too.
        var queue: ArraySlice<Settings> = formers[...]
        var deferrals: Int = formers.count - 1
        while let former = queue.popFirst() {
            guard let live = try sight(entry, as: former).live else { continue }
            let had: JSONObject = Entry.omitting(spared, from: former.properties, unlessIn: revealed)
            do throws(CallFailure) {
                result = try update(live, from: had)
                if entry.identity != nil { entry.identity = result }
            } catch {
                guard error.kind == .conflict, deferrals > 0 else { throw error }
                deferrals -= 1
                queue.append(former)
            }
        }
        guard result == nil, let live = try sight(entry, as: target).live else { return result }
        return try update(live, from: target.properties)
    }

    enum Deletion {
        case done
        case nothingFound
        /// With the description of the data that must stay.
        case withheld(String)
    }

    /// Deletes the resource if it is the stack's. `policies` are attached to it, and are deleted afterwards.
    func delete(_ entry: Entry, with policies: [Entry], destroying consent: DataConsent) throws(CallFailure) -> Deletion
    {
        let type: any ResourceType = try type(of: entry)
        var result: Deletion = .nothingFound
        for settings in entry.versions {
            guard let live = try sight(entry, as: settings).live else { continue }
            if consent != .everything, let contents = try type.contents(of: live, at: site),
                !consent.covers(contents, of: entry)
            {
                return .withheld(contents)
            }
            result = .done
            var whole: ResourceSpec = spec(entry, settings.properties).adopting(policies, at: site)
            if Activity.mergesStatements(entry.type), var document = whole.properties["PolicyDocument"]?.object {
                // One write removes them all, so that no Allow of one version outlasts a Deny of another.
                document["Statement"] = .array(entry.versions.flatMap { JSONValue.object($0.properties).statements })
                whole.properties["PolicyDocument"] = .object(document)
            }
            if live.hasAssumedTargets {
                // After an interrupted update, it may have those of any version.
                whole.properties["Targets"] = .array(entry.versions.flatMap { $0.properties["Targets"]?.array ?? [] })
            }
            whole.keepsData = consent != .everything
            do throws(CallFailure) {
                try type.delete(live, whole, at: site)
            } catch {
                // An interrupted update has left parts of several versions, such as the targets of a rule.
                guard error.kind == .conflict, entry.versions.count > 1 else { throw error }
                guard try converge(entry, to: settings, revealed: settings.properties) != nil,
                    let uniform = try sight(entry, as: settings).live
                else { continue }
                try type.delete(uniform, whole, at: site)
            }
        }
        return result
    }

    private func sight(_ entry: Entry, as settings: Settings) throws(CallFailure) -> Sighting {
        let type: any ResourceType = try type(of: entry)
        // The identity of an inline policy would claim its place on each holder, whatever the document there is.
        let isByDocument: Bool = Placement.isInlinePolicy(entry.type) && !hasOwnPlace(entry, as: settings, type: type)
        let identity: ResourceIdentity? = isByDocument ? nil : entry.identity
        guard let live = try type.read(spec(entry, settings.properties), identity: identity, at: site) else {
            return .gone
        }
        return owns(live, entry, as: settings, type: type) ? .own(live, settings) : .foreign
    }

    private func owns(_ live: LiveResource, _ entry: Entry, as settings: Settings, type: any ResourceType) -> Bool {
        switch live.mark {
        case .owner(let owner):
            return TextKey(owner) == TextKey(names.owner(of: entry))
        case .absent:
            return false
        case .impossible:
            let placement: Placement = Placement(type.schema)
            var candidates: [Settings] = entry.attempts
            var tolerated: [String] = Self.laterParts
            if let identity = entry.identity, placement.places(of: settings) == placement.places(of: entry.earliest) {
                if let fingerprint = identity.fingerprint {
                    guard live.identity.fingerprint.hasSameTexts(as: fingerprint) else { return false }
                    // That of a rule on another account's bus only names the account that has made it.
                    guard entry.type == "AWS::Events::Rule" else { return true }
                    tolerated.append("State")
                } else if !placement.isExclusive || hasOwnPlace(entry, as: settings, type: type) {
                    return true
                }
                candidates = entry.versions
            }
            // Nothing else tells a change by hand from the resource of somebody else.
            return candidates.contains { (candidate: Settings) -> Bool in
                type.drift(of: live, from: spec(entry, candidate.properties)).allSatisfy(tolerated.contains)
            }
        }
    }

    /// Whether it has a generated name, or is a part only of other resources of the stack.
    private func hasOwnPlace(_ entry: Entry, as settings: Settings, type: any ResourceType) -> Bool {
        if entry.name?.hasSuffix(names.suffix(of: entry)) == true { return true }
        let references: [String] = entry.dependencies.flatMap { resources[TextKey($0)] ?? [] }.compactMap {
            $0.identity?.reference
        }
        return Placement(type.schema).isPart(settings, onlyOf: references)
    }
}
