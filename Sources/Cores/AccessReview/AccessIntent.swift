import SansIO

/// What a command, a file or a restore names. ``AccessChange`` compares it with what the change really does.
package struct AccessIntent: Equatable, Sendable {
    /// All entries of a kind, or only those of one holder.
    package struct Scope: Hashable, Sendable {
        private let kind: AccessEntry.Kind
        private let holder: TextKey?

        package init(_ kind: AccessEntry.Kind, holder: String? = nil) {
            self.kind = kind
            self.holder = holder.map { TextKey($0) }
        }
    }

    /// The entries that it asks for.
    package var adds: Set<AccessEntry>
    /// The entries that it asks to remove.
    package var removes: Set<AccessEntry>
    /// What it replaces as a whole, as `--show` does with the fields of a grant. Entries may come and go there without being named.
    package var replaces: Set<Scope>

    package init(adds: Set<AccessEntry> = [], removes: Set<AccessEntry> = [], replaces: Set<Scope> = []) {
        precondition(adds.isDisjoint(with: removes), "a request cannot both add and remove an entry")
        self.adds = adds
        self.removes = removes
        self.replaces = replaces
    }

    /// A restore or an earlier file, which sets all access and asks for none in particular. So each of its gains needs consent.
    package static let replacingAll = AccessIntent(
        replaces: Set(AccessEntry.Kind.allCases.map { Scope($0) })
    )

    func isReplacing(_ entry: AccessEntry) -> Bool {
        replaces.contains(Scope(entry.kind)) || replaces.contains(Scope(entry.kind, holder: entry.holder))
    }
}
