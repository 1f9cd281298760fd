import EventModel
import SansIO
import StackResources

/// The properties of a resource as a record holds them.
struct Settings: Equatable {
    /// Secrets are null.
    var properties: JSONObject = [:]
    /// The digest of each secret, by its path, such as `AuthParameters/ApiKeyAuthParameters/ApiKeyValue`.
    var secrets: JSONObject = [:]

    /// The properties that differ. The order of members counts only where it changes what a pattern matches.
    func changes(from former: Settings) -> [String] {
        guard self != former else { return [] }
        let added: [String] = former.properties.members.map(\.key).filter { properties[$0] == nil }
        return (properties.members.map(\.key) + added).filter { (name: String) -> Bool in
            properties[name].map(Self.sorted) != former.properties[name].map(Self.sorted)
                || digests(in: name) != former.digests(in: name)
                || (name == "EventPattern" && MatchedEvents.orderMatters(properties[name], former.properties[name]))
        }
    }

    private func digests(in property: String) -> JSONValue {
        Self.sorted(.object(JSONObject(secrets.members.filter { ($0.key + "/").hasBytePrefix(property + "/") })))
    }

    private static func sorted(_ value: JSONValue) -> JSONValue {
        if let elements = value.array { return .array(elements.map(sorted)) }
        guard let object = value.object else { return value }
        let members: [JSONObject.Member] = object.members.map { .init(key: $0.key, value: sorted($0.value)) }
        return .object(JSONObject(members.sorted { TextKey($0.key) < TextKey($1.key) }))
    }
}

/// One resource that a stack has made, or may have made. During a replacement, a logical id has two entries.
struct Entry: Equatable {
    enum Role: String, CaseIterable {
        /// The last deployment that was committed uses it. A rollback restores it.
        case current
        /// A deployment that is not committed has made it. A rollback deletes it.
        case new
        /// The next cleanup deletes it, unless that deployment uses it. A rollback leaves it.
        case unused
    }

    enum Policy: String {
        case delete
        case retain
        case retainExceptOnCreate
    }

    var logicalID: String
    var type: String
    /// The logical id at the creation, which the mark and a generated name contain.
    var origin: String
    /// Tells the resources of one origin apart.
    var generation: Int
    var role: Role
    var policy: Policy = .delete
    /// Logical ids.
    var dependencies: [String] = []
    /// Nil until the creation is recorded.
    var identity: ResourceIdentity?
    /// As the last commit left the resource.
    var settled: Settings?
    /// What was applied since, wholly or in part. Each is recorded before its first call.
    var attempts: [Settings] = []
    /// The targets, statements, attachments, tags and boundary that it had from others before an attempt named them. A rollback keeps them.
    var outsideParts: JSONObject = [:]

    var key: TextKey { TextKey("\(origin)/\(generation)") }

    /// All that the resource may have, oldest first. A recorded entry has at least one.
    var versions: [Settings] { (settled.map { [$0] } ?? []) + attempts }

    var earliest: Settings { settled ?? attempts.first ?? Settings() }

    var latest: Settings { attempts.last ?? settled ?? Settings() }

    var isRetained: Bool { policy == .retain || (policy == .retainExceptOnCreate && role != .new) }
}

/// All that is known about a stack between commands (decision 95).
struct StackRecord: Equatable {
    struct Parameter: Equatable {
        @TextKey var name: String
        /// Nil for a secret.
        var text: String?
    }

    static let format: Int = 1
    static let maximumBodyBytes: Int = 2 << 20
    static let maximumSummaryBytes: Int = 64 << 10

    /// Random. It tells the stack from earlier ones of its name, and salts the digests of secrets.
    var token: String
    var status: StackStatus = .deploying
    var entries: [TextKey: Entry] = [:]
    /// The next generation of each origin whose resource has left the stack and still has its generated name.
    var generations: [TextKey: Int] = [:]
    var parameters: [Parameter] = []
    var tags: [StackTag] = []
    var outputs: [StackOutput] = []
    var imports: [String] = []
    /// The exports that a command in progress adds, changes or removes. Nobody can import or claim them.
    var pendingExports: [String] = []
    var pendingImports: [String] = []
    var failure: String?

    var sortedEntries: [Entry] { entries.sorted { $0.key < $1.key }.map(\.value) }

    /// Whether it has nothing that is worth keeping.
    var isBlank: Bool {
        entries.isEmpty && generations.isEmpty && parameters.isEmpty && outputs.isEmpty && imports.isEmpty
    }

    /// Drops the entry of a resource that stays, so that no later resource gets its generated name.
    mutating func release(_ entry: Entry) {
        entries[entry.key] = nil
        guard ResourceTypes.named(entry.type)?.schema.naming != nil else { return }
        generations[TextKey(entry.origin)] = max(generations[TextKey(entry.origin)] ?? 0, entry.generation + 1)
    }
}
