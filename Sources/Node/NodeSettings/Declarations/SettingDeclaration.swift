import Yams

/// The configuration file, or a cell's copy of its shared settings.
struct SettingSource {
    let root: ConfigurationReader
    let environment: [String: String]

    /// The data directory; nil if the file names none.
    var data: String? { root.valueIfAny("data")?.string.flatMap { $0.isEmpty ? nil : root.problems.folder.path($0) } }
}

/// One setting of the configuration: where its value is kept, when a change applies, how it is read, and whom a change can harm.
///
/// Each key at the top of the file has a declaration. A key within a section has one only if it differs from that section.
package struct SettingDeclaration: Sendable {
    package enum Scope: Sendable {
        /// Each node has its own value. The cell state has the `accounts` too, but as identities.
        case node
        /// The cell shares it as one value.
        case cell
        /// The cell shares the keys of this section one by one.
        case cellByKey
    }

    package enum Reload: Sendable {
        case live
        /// A reload applies it if the node has `peers`, and keeps them.
        case liveWithPeers
        /// A reload applies it if the node is an edge, and remains one.
        case liveOnEdge
        case restart
        /// It needs a restart, and a member that steps down keeps the former value. With another, the process might not find its
        /// data or fail to listen.
        case fixed
    }

    typealias Reader = @Sendable (SettingSource, inout NodeConfiguration) -> Void
    typealias HarmCheck = @Sendable (SettingsChange, CellUse) -> [SettingsChange.Harm]

    /// Its place in the file, such as `peers.retentionHours`.
    package let name: String
    package let scope: Scope
    package let reload: Reload
    /// Nil if the reader of its section, or of a related one, reads it.
    let read: Reader?
    /// Reads the cell's copy, which has no secrets and no files. A setting that it lacks gets its default.
    let readCopy: Reader?
    let harm: HarmCheck?
    /// The keys within a shared value that stay on their machine, and what the cell has instead.
    let localKeys: [String: String?]

    /// Without `readCopy`, a shared setting has one reader for both sources.
    init(
        _ name: String,
        _ scope: Scope,
        _ reload: Reload,
        localKeys: [String: String?] = [:],
        read: Reader? = nil,
        readCopy: Reader? = nil,
        harm: HarmCheck? = nil
    ) {
        self.name = name
        self.scope = scope
        self.reload = reload
        self.localKeys = localKeys
        self.read = read
        self.readCopy = readCopy ?? (scope == .node ? nil : read)
        self.harm = harm
    }

    /// The declaration that decides about a place of the file; nil for an unknown section.
    package static func of(_ place: String) -> SettingDeclaration? {
        all.filter { place.isWithin($0.name) }.max { $0.name.count < $1.name.count }
    }

    package static func names(where isIncluded: (SettingDeclaration) -> Bool) -> [String] {
        all.filter(isIncluded).map(\.name)
    }
}
