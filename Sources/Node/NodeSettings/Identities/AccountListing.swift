import EventModel

/// An account, a user, a role or an access key as a file names it, right or wrong. A reload judges each on its own.
struct FileEntry: Sendable {
    enum Kind: String, Sendable {
        case account
        case user
        case role
        case key = "access key"
    }

    var kind: Kind
    /// The account number, the name or the key id; nil when the file has none that can be read.
    var name: String?
    /// The place in the file, such as `accounts[0].users[1]`.
    var place: String
    var node: FileNode
    /// The users, roles and access keys within the entry.
    var children: [FileEntry] = []

    /// What must be unique among the entries of the same list. IAM ignores letter case when it compares names.
    var identity: String? { kind == .user || kind == .role ? name?.lowercased() : name }

    func children(_ kind: Kind) -> [FileEntry] { children.filter { $0.kind == kind } }
}

/// The accounts that a file names, with their users, roles and access keys.
struct AccountListing: Sendable {
    let accounts: [FileEntry]
    /// The texts among which an account may still be meant that no entry names: those of entries without a readable number, or
    /// of the whole file if its list of accounts cannot be found.
    let strays: Set<String>

    /// Reads a configuration file or an identity file.
    ///
    /// - Parameters:
    ///   - root: the content of the file.
    ///   - isComplete: false if the list of accounts may be in the file under a mistyped key.
    init(_ root: FileNode, isComplete: Bool = true) {
        guard let list = root["accounts"]?.list else {
            accounts = []
            strays = isComplete ? [] : root.texts
            return
        }
        accounts = list.enumerated().map { Self.account($0.element, "accounts[\($0.offset)]") }
        strays = accounts.unnamedTexts
    }

    private static func account(_ node: FileNode, _ place: String) -> FileEntry {
        let name = node["id"]?.text.flatMap { AccountID($0)?.description }
        var entry = FileEntry(kind: .account, name: name, place: place, node: node)
        for (list, kind) in [("users", FileEntry.Kind.user), ("roles", .role), ("principals", nil)] {
            for (index, element) in (node[list]?.list ?? []).enumerated() {
                entry.children += principals(element, kind, "\(place).\(list)[\(index)]")
            }
        }
        entry.children += keys(node, place)
        return entry
    }

    /// One entry, or one for a user and one for a role if the element does not tell its kind.
    private static func principals(_ node: FileNode, _ kind: FileEntry.Kind?, _ place: String) -> [FileEntry] {
        let kinds = [FileEntry.Kind.user, .role]
        let told = kind ?? kinds.first { $0.rawValue == node["kind"]?.text }
        var entries = (told.map { [$0] } ?? kinds).map { kind in
            FileEntry(kind: kind, name: node["name"]?.text, place: place, node: node)
        }
        entries[0].children = keys(node, place)
        return entries
    }

    private static func keys(_ node: FileNode, _ place: String) -> [FileEntry] {
        (node["keys"]?.list ?? []).enumerated().map { index, element in
            FileEntry(kind: .key, name: element["id"]?.text, place: "\(place).keys[\(index)]", node: element)
        }
    }

    /// A mistake for each account, user, role, active access key and client certificate that the file has more than once.
    var duplicates: [FileRemark] {
        var remarks: [FileRemark] = []
        func check(_ entries: [FileEntry]) {
            for group in Dictionary(grouping: entries.filter { $0.identity != nil }, by: \.identity).values
            where group.count > 1 {
                remarks += group.map { FileRemark(line: $0.node.line, path: $0.place, text: "is there twice") }
            }
        }
        check(accounts)
        var keys: [FileEntry] = []
        for account in accounts {
            check(account.children(.user))
            check(account.children(.role))
            keys += account.children(.key) + account.children.flatMap(\.children)
        }
        check(keys.filter { !$0.node.isInactiveKey })
        var owners: [String: [FileEntry]] = [:]
        for user in accounts.flatMap({ $0.children(.user) }) {
            let names = (user.node["certificates"]?.list ?? []).compactMap(\.text)
            for name in Set(names) { owners[name, default: []].append(user) }
        }
        for (name, users) in owners where users.count > 1 {
            let text = "has the client certificate \(name), which another user has too"
            remarks += users.map { FileRemark(line: $0.node.line, path: $0.place, text: text) }
        }
        return remarks.sorted { ($0.line ?? 0, $0.path) < ($1.line ?? 0, $1.path) }
    }

    /// What a person needs to find an entry.
    struct Subject: Sendable {
        /// Such as `access key AKIAEXAMPLE of user alice of account 111122223333`.
        var words: String
        var line: Int
    }

    /// The entries by their place.
    var subjects: [String: Subject] {
        var subjects: [String: Subject] = [:]
        func add(_ entry: FileEntry, _ owner: String) {
            let words = "\(entry.kind.rawValue) \(entry.name ?? "without a name")\(owner)"
            subjects[entry.place] = Subject(words: words, line: entry.node.line)
            for child in entry.children { add(child, " of \(words)") }
        }
        for account in accounts { add(account, "") }
        return subjects
    }

    /// The place of the innermost entry that a place belongs to; nil for none.
    static func entry(at path: String) -> String? {
        let lists = ["accounts", "users", "roles", "principals", "keys"]
        let parts = path.split(separator: ".").prefix { part in
            part.last == "]" && lists.contains { part.hasPrefix($0 + "[") }
        }
        return parts.isEmpty ? nil : parts.joined(separator: ".")
    }
}

extension [FileEntry] {
    var texts: Set<String> { reduce(into: []) { $0.formUnion($1.node.texts) } }

    /// The texts of the entries without a readable name, by which people may still mean something that was named before.
    var unnamedTexts: Set<String> { filter { $0.name == nil }.texts }
}
