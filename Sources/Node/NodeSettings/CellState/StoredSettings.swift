import EmbeddedStore
import Foundation
import Replication
import SansIO
import StorePorts

/// The shared settings in a store that does not serve, as a node will use them after a restore.
package struct StoredSettings: Sendable {
    private let state: CellState

    /// Takes the rows of the cell state, and ignores others.
    package init(rows: [ConfigurationEntry]) throws { state = try CellState(rows: rows) }

    /// Reads what ``offsite(for:)`` needs from a data directory or a backup. It takes no lock, and finds nothing without a store.
    package init(storeIn directory: String) throws {
        let keys: [String] = [SettingsLedger.key] + SharedOffsite.names.map(SettingKey.entry)
        state = try Self.read(keys, in: directory)
    }

    static func read(_ keys: [String], in directory: String) throws -> CellState {
        guard access(directory + "/rocksdb/CURRENT", F_OK) == 0 else { return CellState() }
        let rows: [ConfigurationEntry] = try keys.compactMap {
            try ReadOnlyRows.configuration(CellState.entryPrefix + $0, in: directory)
        }
        return try CellState(rows: rows)
    }

    /// The offsite backup of the store: where a command has put it, else where the node's file does, else where it was.
    ///
    /// - Throws: ``SettingsRefusal`` if the node has no credentials for it.
    package func offsite(for node: NodeConfiguration) throws -> OffsiteSettings? {
        let found: SharedOffsite = resolve(for: node)
        if let problem = found.problem { throw SettingsRefusal("this node cannot use the offsite backup: \(problem)") }
        return found.settings
    }

    private func resolve(for node: NodeConfiguration) -> SharedOffsite {
        let ledger: SettingsLedger = state.ledger
        // The other settings are those of the file too, if the store has never had any.
        let stored: [Setting] = ledger.file ?? state.settings
        guard ledger.holds(SettingKey.offsiteURL) || stored.value(of: SettingKey.offsiteURL) != nil else {
            return SharedOffsite(CellState(), own: node)
        }
        var next: CellState = CellState()
        next.ledger = ledger
        next.shareOffsite(startingWith: stored)
        if !ledger.holds(SettingKey.offsiteURL), let bucket = node.offsite?.bucket {
            for setting in SharedOffsite.location(of: bucket) { next.set(setting.key, to: setting.value) }
        }
        return SharedOffsite(next, own: node)
    }

    /// The rows that make the restored node upload to a bucket; none if it would anyway. Temporary credentials are not stored.
    package func relocating(to bucket: BucketSettings, for node: NodeConfiguration, now: Timestamp) throws
        -> [ConfigurationChange]
    {
        let isHeld: Bool = state.ledger.holds(SettingKey.offsiteURL)
        let isInFile: Bool = node.offsite?.bucket.url == bucket.url
        if isInFile, !isHeld || SharedOffsite.url(in: held) == bucket.url.description { return [] }
        let present: BucketSettings? = isHeld ? resolve(for: node).settings?.bucket : nil
        let author: String = "the promotion"
        var next: CellState = state
        if SharedOffsite.location(of: present) != SharedOffsite.location(of: bucket) {
            next.change(SharedOffsite.location(of: bucket), by: author, at: now)
        }
        if let key = bucket.credentials, !isInFile, key.sessionToken == nil {
            let roots: String? = try bucket.roots.map { try TextFile.read($0) }
            let isKnown: Bool = present?.endpoint == bucket.endpoint && present?.credentials == key
            if try !isKnown || roots != present?.roots.map({ try TextFile.read($0) }) {
                let sealed: String = try SealedBucketKey(id: key.id, secret: key.secret, roots: roots)
                    .sealed(for: bucket, with: node.endpoints.sealing)
                next.setBucketAccess(sealed, by: author, at: now)
            }
        } else if present?.endpoint != bucket.endpoint {
            next.setBucketAccess(nil, by: author, at: now)
        }
        return state.rowChanges(to: next, keys: state.entries.keysDiffering(from: next.entries))
    }

    private var held: CellState {
        var held: CellState = CellState()
        for setting in state.ledger.held { held.set(setting.key, to: setting.value) }
        return held
    }

    /// What the node of a file will serve with, once the store is restored for it.
    package func configuration(for loaded: LoadedConfiguration) throws -> RestoredConfiguration {
        guard loaded.configuration.cellMembers != nil else {
            let time: Timestamp = Timestamp(milliseconds: 0)
            let single: SingleNodeSettings = SingleNodeSettings(loaded, stored: state, isRestored: true, at: time)
            var node: NodeConfiguration = loaded.configuration
            let problems: [String] = single.apply(to: &node)
            return RestoredConfiguration(node: node, problems: problems, differences: single.overridden)
        }
        var files: StateFiles = try StateFiles(loaded)
        files.readRing()
        var submission: StateSubmission = StateSubmission()
        submission.traits = files.traits
        // No member has the id 0, so this one is the first leader of another cell. A takeover has no edits to date.
        let context = StateMerge.Context(
            members: [0],
            submissions: [submission],
            files: files,
            submitter: loaded.configuration.node,
            time: Timestamp(milliseconds: 0)
        ) { _ in true }
        let next: CellState = StateMerge(submission, into: state, context).state
        let resolved: CellConfiguration = try CellConfiguration(next, files: files) { _ in true }
        return RestoredConfiguration(
            node: resolved.node,
            problems: UnfitCause.allCases.compactMap { resolved.problems[$0] },
            differences: files.differences(from: next)
        )
    }
}

/// The configuration of a node with the shared settings of a restored store.
package struct RestoredConfiguration: Sendable {
    package let node: NodeConfiguration
    /// Why the node could not serve all tenants.
    package let problems: [String]
    /// Where the node's file says something else.
    package let differences: [String]
}
