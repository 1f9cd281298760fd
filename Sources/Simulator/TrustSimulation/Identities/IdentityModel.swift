import Replication

/// The entries of identities in a simpler form than a node's. Each secret is a word that is used only once. After a
/// dot follows the ID of a key that has got it by a renaming.
enum IdentityEntry {
    static func account(quota: Int, other: Int = 0) -> String { #"{"other":\#(other),"quotas":{"q":\#(quota)}}"# }

    static func key(at key: String, secret: String, isActive: Bool = true) -> String {
        FileSource.accounts.contains(key) ? secret : #"{"active":\#(isActive),"sealed":"\#(secret)"}"#
    }

    static func secret(_ key: String, _ value: String) -> String {
        String(value.split(separator: "\"").dropLast(FileSource.accounts.contains(key) ? 0 : 1).last ?? "")
    }

    static func bare(_ key: String, _ value: String) -> String { "b" + secret(key, value).prefix { $0 != "." } }

    static var ports: IdentityPorts {
        var ports: IdentityPorts = IdentityPorts(secret: secret)
        ports.bareSecret = { bare($0, $1) }
        return ports
    }

    static func numbers(in account: String) -> (other: Int, quota: Int) {
        let numbers: [Int] = account.split { !$0.isNumber }.compactMap { Int($0) }
        return (numbers[0], numbers[1])
    }

    static func isIdentity(_ key: String) -> Bool {
        FileSource.accounts.contains(key) || FileSource.identities.contains(key)
    }

    static func isKey(_ key: String) -> Bool { isIdentity(key) && key.split(separator: "/").dropLast().last == "key" }

    static func account(of key: String) -> String { String(key.split(separator: "/")[1]) }

    static func mark(of key: String) -> String { CellState.inactivePrefix + (key.split(separator: "/").last ?? "") }

    /// An entry and its parents.
    static func lineage(of key: String) -> [String] { Array(sequence(first: key, next: CellState.parent)) }
}

/// A cell, or a single node, with the files of its members.
struct IdentityCell {
    struct Member {
        let name: String
        var file: [String: String] = [:]
        /// The keys that the file and the cell had at its last reload, with their secrets.
        var live: [String: String] = [:]
        /// The entries that its files have had at any reload.
        var declared: Set<String> = []
        var queue: [IdentityCommand] = []

        /// Whether its configuration has had a user of the same name as that of an entry, and lacks it now.
        func hasDroppedDeclaredUser(of key: String) -> Bool {
            guard let user = IdentityEntry.lineage(of: key).dropLast().last, !IdentityEntry.isKey(user) else {
                return false
            }
            let twin: String = "declared" + user.drop { $0 != "/" }
            return declared.contains(twin) && file[twin] == nil
        }
    }

    var state: CellState = CellState()
    var members: [Member]
    /// What configuration management has had for the cell, oldest first.
    var versions: [[String: String]] = [[:]]

    init(members count: Int) { members = (1...count).map { Member(name: "m\($0)") } }

    var identities: [String: String] { state.entries.filter { IdentityEntry.isIdentity($0.key) } }

    /// The bare secrets of all keys, and whether a key with each is active.
    var secrets: [String: Bool] {
        state.entries.reduce(into: [:]) { found, entry in
            guard IdentityEntry.isKey(entry.key) else { return }
            let bare: String = IdentityEntry.bare(entry.key, entry.value)
            let isActive: Bool =
                !entry.value.hasPrefix(#"{"active":false"#) && state.entries[IdentityEntry.mark(of: entry.key)] == nil
            found[bare] = isActive || found[bare] == true
        }
    }

    /// The members whose files have suspended an access key.
    func suspenders(of key: String) -> [String] {
        let row: String = Suspension.keyPrefix + (key.split(separator: "/").last ?? "")
        return (state.entries[row] ?? "").split(separator: " ").map(String.init)
    }

    func inputs(of member: Int, _ intents: [FileSource: FileInput.Intent]) -> [FileInput] {
        FileSource.allCases.compactMap { source in
            guard let intent = intents[source] else { return nil }
            let file: [String: String] = source.entries(in: members[member].file)
            return FileInput(source, of: members[member].name, entries: file, intent: intent, for: state) {
                .init(file)
            }
        }
    }
}

/// What the operator has been told, apart from the rules that it checks.
struct IdentityLedger {
    /// The secrets that a cell has had.
    var seen: Set<String> = []
    /// Those that were gone at some time.
    var deleted: Set<String> = []
    /// Those that were inactive, and that no command has activated since.
    var inactive: Set<String> = []
    /// Those that a command has deleted, wherever they were by then.
    var doomed: Set<String> = []
    /// The entries that commands have made.
    var made: Set<String> = []

    /// Takes what all cells have now, and returns what should not work.
    mutating func observe(_ secrets: [String: Bool]) -> [String] {
        let wrong: [String] = secrets.filter { $0.value && (deleted.contains($0.key) || inactive.contains($0.key)) }
            .keys.sorted()
        deleted.formUnion(seen.filter { secrets[$0] == nil })
        inactive.formUnion(secrets.filter { !$0.value }.keys)
        seen.formUnion(secrets.keys)
        return wrong
    }
}
