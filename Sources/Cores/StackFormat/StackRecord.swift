import EventModel
import SansIO

/// The properties of a resource as a record holds them.
package struct Settings: Equatable, Sendable {
    /// Secrets are null.
    package var properties: JSONObject = [:]
    /// The digest of each secret, by its path, such as `AuthParameters/ApiKeyAuthParameters/ApiKeyValue`.
    package var secrets: JSONObject = [:]

    package init(properties: JSONObject = [:], secrets: JSONObject = [:]) {
        self.properties = properties
        self.secrets = secrets
    }
}

/// One resource that a stack has made, or may have made. During a replacement, a logical id has two entries.
package struct Entry: Equatable, Sendable {
    package enum Role: String, CaseIterable, Sendable {
        /// The last deployment that was committed uses it. A rollback restores it.
        case current
        /// A deployment that is not committed has made it. A rollback deletes it.
        case new
        /// The next cleanup deletes it, unless that deployment uses it. A rollback leaves it.
        case unused
    }

    package enum Policy: String, Sendable {
        case delete
        case retain
        case retainExceptOnCreate
    }

    package static let generations: Range<Int> = 0..<1_000_000_000

    package var logicalID: String
    package var type: String
    /// The logical id at the creation, which the mark and a generated name contain.
    package var origin: String
    /// Tells the resources of one origin apart.
    package var generation: Int
    package var role: Role
    package var policy: Policy = .delete
    /// Logical ids.
    package var dependencies: [String] = []
    /// Nil until the creation is recorded.
    package var identity: ResourceIdentity?
    /// As the last commit left the resource.
    package var settled: Settings?
    /// What was applied since, wholly or in part. Each is recorded before its first call.
    package var attempts: [Settings] = []
    /// The targets, statements, attachments, tags and boundary that it had from others before an attempt named them. A rollback keeps them.
    package var outsideParts: JSONObject = [:]

    package init(logicalID: String, type: String, origin: String, generation: Int, role: Role) {
        self.logicalID = logicalID
        self.type = type
        self.origin = origin
        self.generation = generation
        self.role = role
    }

    package var key: TextKey { TextKey("\(origin)/\(generation)") }

    /// All that the resource may have, oldest first. A recorded entry has at least one.
    package var versions: [Settings] { (settled.map { [$0] } ?? []) + attempts }

    package var earliest: Settings { settled ?? attempts.first ?? Settings() }

    package var latest: Settings { attempts.last ?? settled ?? Settings() }

    package var isRetained: Bool { policy == .retain || (policy == .retainExceptOnCreate && role != .new) }
}

/// All that is known about a stack between commands (decision 95).
package struct StackRecord: Equatable, Sendable {
    package struct Parameter: Equatable, Sendable {
        @TextKey package var name: String
        /// Nil for a secret.
        package var text: String?

        package init(name: String, text: String?) {
            self.name = name
            self.text = text
        }
    }

    package static let format: Int = 1
    package static let maximumBodyBytes: Int = 2 << 20
    package static let maximumSummaryBytes: Int = 64 << 10

    /// Random. It tells the stack from earlier ones of its name, and salts the digests of secrets.
    package var token: String
    package var status: StackStatus = .deploying
    package var entries: [TextKey: Entry] = [:]
    /// The next generation of each origin whose resource has left the stack and still has its generated name.
    package var generations: [TextKey: Int] = [:]
    package var parameters: [Parameter] = []
    package var tags: [StackTag] = []
    package var outputs: [StackOutput] = []
    package var imports: [String] = []
    /// The exports that a command in progress adds, changes or removes. Nobody can import or claim them.
    package var pendingExports: [String] = []
    package var pendingImports: [String] = []
    package var failure: String?

    package init(token: String, parameters: [Parameter] = [], tags: [StackTag] = []) {
        self.token = token
        self.parameters = parameters
        self.tags = tags
    }

    package var sortedEntries: [Entry] { entries.sorted { $0.key < $1.key }.map(\.value) }

    /// Whether it has nothing that is worth keeping.
    package var isBlank: Bool {
        entries.isEmpty && generations.isEmpty && parameters.isEmpty && outputs.isEmpty && imports.isEmpty
    }
}
