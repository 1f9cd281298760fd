import EventModel

/// A part of the operator's files that the cell remembers as a whole.
package enum FileSource: String, CaseIterable, Codable, Sendable {
    /// The identity file.
    case identities
    /// The section `accounts` of the configuration.
    case accounts
    /// The shared settings of the configuration.
    case settings

    package func contains(_ key: String) -> Bool {
        switch self {
        case .identities: key.utf8.starts(with: "identity/".utf8)
        case .accounts: key.utf8.starts(with: "declared/".utf8)
        case .settings: key.utf8.starts(with: "setting/".utf8) || key.utf8.starts(with: "offsite/".utf8)
        }
    }

    package func entries(in all: [String: String]) -> [String: String] { all.filter { contains($0.key) } }

    /// Identifies a version of a file by its resolved values.
    package static func digest(of entries: [String: String]) -> String {
        String(entries.reduce(UInt64(0)) { $0 &+ mixed(CellState.digest($1.key, $1.value)) }, radix: 16)
    }

    /// Without it, a sum would miss that two entries have swapped their last letters.
    private static func mixed(_ hash: UInt64) -> UInt64 {
        let value: UInt64 = (hash ^ (hash >> 31)) &* 0xBF58_476D_1CE4_E5B9
        return value ^ (value >> 29)
    }
}

/// What files have declared for one entry of the state.
struct Declaration: Equatable {
    static let prefix: String = "file/"

    let key: String
    /// The value that files have last given it. Where the state differs, a command has changed it.
    var applied: String?
    /// The value in each member's file, as far as the cell has dealt with it.
    var files: [String: String] = [:]
    /// Whether it comes from an identity file that a node has written, as nodes did up to format 6.
    var isAdopted: Bool = false

    /// It has no further slash, so it does not go with a parent.
    static func entry(for key: String) -> String { prefix + key.split(separator: "/").joined(separator: "%%") }

    init(key: String, applied: String?) {
        self.key = key
        self.applied = applied
    }

    init?(_ text: String) {
        guard let object = JSONValue.object(in: text), let key = object["key"]?.string else { return nil }
        self.init(key: key, applied: object["applied"]?.string)
        for member in object["same"]?.array?.compactMap(\.string) ?? [] { files[member] = applied }
        for member in object["others"]?.object?.members ?? [] { files[member.key] = member.value.string }
        isAdopted = object["adopted"] != nil
    }

    /// Nil if there is nothing to remember.
    var edit: StateEdit {
        guard applied != nil || !files.isEmpty else { return StateEdit(key: Self.entry(for: key), value: nil) }
        var object: JSONObject = ["key": .string(key)]
        var others: JSONObject = [:]
        for member in files.keys.sorted() where files[member] != applied {
            others[member] = files[member].map(JSONValue.string)
        }
        object["applied"] = applied.map(JSONValue.string)
        object["same"] = .array(files.keys.sorted().filter { files[$0] == applied }.map(JSONValue.string))
        object["others"] = others.members.isEmpty ? nil : .object(others)
        object["adopted"] = isAdopted ? .bool(true) : nil
        return StateEdit(key: Self.entry(for: key), value: JSONValue.object(object).text)
    }
}

/// The versions of a source that the cell has had, and the members whose file it knows.
struct FileVersions: Equatable {
    private static let capacity: Int = 1_024

    var members: [String] = []
    /// The latest is the last.
    private(set) var digests: [String] = []

    static func key(_ source: FileSource) -> String { "cell/files/\(source.rawValue)" }

    init(_ source: FileSource, in state: CellState) {
        let object: JSONObject? = state.entries[Self.key(source)].flatMap(JSONValue.object(in:))
        members = object?["members"]?.array?.compactMap(\.string) ?? []
        digests = object?["digests"]?.array?.compactMap(\.string) ?? []
    }

    func isEarlier(_ digest: String) -> Bool { digests.last != digest && digests.contains(digest) }

    mutating func noteLatest(_ digest: String) {
        digests = (digests.filter { $0 != digest } + [digest]).suffix(Self.capacity)
    }

    mutating func noteFirst(_ digest: String, of member: String) {
        members.append(member)
        if !digests.contains(digest) { digests.insert(digest, at: 0) }
    }

    var text: String {
        JSONValue.object([
            "members": .array(members.map(JSONValue.string)), "digests": .array(digests.map(JSONValue.string)),
        ]).text
    }
}

/// What the cell remembers of the operator's files.
extension CellState {
    /// Whether the store has taken over the identities. Up to format 6, those of a single node may be in its file.
    package var hasAdoptedFiles: Bool { entries[FileVersions.key(.identities)] != nil }

    /// Whether the identities include some of a file that a node has written.
    package var hasAdoptedEntries: Bool { declarations(of: .identities).contains(where: \.isAdopted) }

    /// The keys of the entries that the identity file owns.
    package var entriesOfIdentityFile: [String] {
        declarations(of: .identities).filter { $0.applied != nil && !$0.isAdopted }.map(\.key)
    }

    package func knows(_ source: FileSource, of member: String) -> Bool {
        FileVersions(source, in: self).members.contains(member)
    }

    /// Whether a file with these entries was applied before, or was a member's first.
    package func hasSeen(_ file: [String: String], as source: FileSource) -> Bool {
        FileVersions(source, in: self).digests.contains(FileSource.digest(of: file))
    }

    /// Whether a file with these entries has been succeeded by another.
    package func isEarlier(_ file: [String: String], as source: FileSource) -> Bool {
        FileVersions(source, in: self).isEarlier(FileSource.digest(of: file))
    }

    /// The entries of a member's file, as far as the cell has dealt with them; nil if it does not know that file.
    package func file(_ source: FileSource, of member: String) -> [String: String]? {
        guard knows(source, of: member) else { return nil }
        return declarations(of: source).reduce(into: [:]) { $0[$1.key] = $1.files[member] }
    }

    /// The entries as files have last declared them.
    package func declared(by source: FileSource) -> [String: String] {
        var found: [String: String] = source == .identities ? [:] : source.entries(in: entries)
        for declaration in declarations(of: source) { found[declaration.key] = declaration.applied }
        return found
    }

    func declarations(of source: FileSource) -> [Declaration] {
        entries.compactMap { key, value in
            guard key.utf8.starts(with: Declaration.prefix.utf8) else { return nil }
            let kind: Substring = key.dropFirst(Declaration.prefix.count).prefix { $0 != "%" }
            return source.contains(kind + "/") ? Declaration(value) : nil
        }
    }

    /// Only a configuration can have made a declared account or a setting of which the cell remembers nothing.
    func declaration(of key: String) -> Declaration {
        entries[Declaration.entry(for: key)].flatMap(Declaration.init)
            ?? Declaration(key: key, applied: FileSource.identities.contains(key) ? nil : entries[key])
    }

    /// For a single node. `origin` identifies its store, and changes with each restore.
    package mutating func noteOrigin(_ origin: String?) {
        let key: String = "cell/origin"
        guard entries[key] != origin else { return }
        for source in FileSource.allCases { forgetFiles(of: source) }
        set(key, to: origin)
    }

    /// After a restore, a member's file may be older than the one that the cell knows under its name.
    mutating func forgetFiles(of source: FileSource) {
        guard entries[FileVersions.key(source)] != nil else { return }
        var versions: FileVersions = FileVersions(source, in: self)
        versions.members = []
        let edits: [StateEdit] = declarations(of: source).map { declaration in
            var declaration: Declaration = declaration
            declaration.files = [:]
            if source == .settings { declaration.applied = nil }
            return declaration.edit
        }
        apply(edits + [StateEdit(key: FileVersions.key(source), value: versions.text)])
    }

    /// Records that the changes since `former` come from files, though not from those of one member.
    package mutating func noteAsDeclared(since former: CellState, _ ports: IdentityPorts) {
        guard revision != former.revision else { return }
        let keys: [String] = former.entries.keysDiffering(from: entries).filter {
            FileSource.accounts.contains($0) || FileSource.settings.contains($0)
        }
        let edits: [StateEdit] = keys.filter { entries[Declaration.entry(for: $0)] != nil }.map { key in
            var declaration: Declaration = declaration(of: key)
            if let applied = declaration.applied, let value = entries[key], FileSource.accounts.contains(key) {
                declaration.applied = ports.changing(key, applied, from: former.entries[key], to: value)
            } else {
                declaration.applied = entries[key]
            }
            return declaration.edit
        }
        if !edits.isEmpty { apply(edits) }
    }
}
