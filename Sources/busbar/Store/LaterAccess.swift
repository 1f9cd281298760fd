import Backups
import EmbeddedStore
import Encryption
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import SansIO
import ServiceKit
import StorePorts

/// Gives a store that has gone back in time the access of the latest state that is still known: that of a store which was set aside,
/// or that in the cell's bucket (decision 74). A source that cannot be read causes a warning, because it may be why the store goes back.
struct LaterAccess {
    /// A state that is later than the store's.
    struct Found {
        let state: RestoreRules.State
        let time: Timestamp
        /// A directory or a URL.
        let place: String
    }

    let data: String
    /// The file that names the root key, and its content.
    let config: String?
    let node: NodeConfiguration?
    var kit: RecoveryKit?
    var options: BucketOptions?
    var readsBucket: Bool = true

    /// What the promotion and the renewal of the store build on.
    private static let ownRows: [String] = [StoreOrigins.key, "leader/succession/"]
    /// What is of use only with a later root key.
    private static let keyRows: [String] = [
        WrappedStoreKey.row, "leader/backup-keys", "leader/recovery/", "leader/rotation-version",
    ]
    /// Where accounts are hosted. An account must stay with its data.
    private static let hostingRows: [String] = ["move/", "identity/", "cell-state/", "grant/", "leader/group/"]
    /// The marks of deleted secrets and of deactivated keys, which hold wherever the accounts are.
    private static let revocationRows: [String] = ["revoked/", "inactive/", "withheld/"].map {
        "cell-state/entry/" + $0
    }

    init(in data: String, config: String?, node: NodeConfiguration?) {
        (self.data, self.config, self.node) = (data, config, node)
    }

    /// Changes a store whose latest changes are of `time`. Returns nil if nothing later is known, and otherwise what there is to say.
    func carry(into store: StandbyStore, of time: Timestamp) throws -> (found: Found, lines: [String])? {
        let reader: OfflineReader? = try reader(of: store)
        let rules: RestoreRules = RestoreRules(reader: reader)
        let replaced: Found? = replacedState(of: store, after: time, reader: reader)
        guard let found = bucketState(of: store, after: replaced?.time ?? time) ?? replaced else { return nil }
        let own: RestoreRules.State = try rules.latestState(of: store)
        var state: RestoreRules.State = found.state
        var lines: [String] = [Self.line(about: found)]
        state.take(Self.ownRows, from: own)
        if !opensRootKey(of: state) { state.take(Self.keyRows, from: own) }
        let haveMoved: Bool = state.rows(under: ["move/"]) != own.rows(under: ["move/"])
        if haveMoved {
            state.take(Self.hostingRows, from: own)
            state.take(Self.revocationRows, from: found.state)
            lines.append(
                "Accounts have moved or were purged since, so tenants and settings go back: repeat later `busbar tenant` commands."
            )
        }
        let notes: [String] = try rules.carry(state, into: store)
        return (found, lines + notes.filter { !haveMoved || !$0.hasPrefix("Accounts that") })
    }

    static func line(about found: Found) -> String {
        "Access and revocations are carried forward from \(found.place), as of \(CivilTime(found.time).iso8601)."
    }

    /// The state of the latest store that was set aside; nil if none continues `store` beyond `time`.
    func replacedState(of store: StandbyStore, after time: Timestamp, reader: OfflineReader?) -> Found? {
        let places: [String] = attempt(data) { try ReplacedStore.places(beside: data) } ?? []
        let stores: [ReplacedStore] = places.compactMap { place in
            attempt(place) { try ReplacedStore(at: place, continuing: store, reader: reader) }
        }
        if stores.isEmpty, !places.isEmpty {
            StandardStreams.say(
                "No revocations are taken from \(places.joined(separator: ", ")), which is not known to continue the restored store."
            )
        }
        // A log tells its time only to the second.
        guard let latest = stores.max(by: { $0.time < $1.time }), latest.time + .seconds(1) > time else { return nil }
        return attempt(latest.path) {
            let state: RestoreRules.State = try inScratch {
                try latest.latestState(by: RestoreRules(reader: reader), in: $0)
            }
            return Found(state: state, time: latest.time, place: latest.path)
        }
    }

    private func bucketState(of store: StandbyStore, after time: Timestamp) -> Found? {
        guard readsBucket, let config, let node else { return nil }
        return attempt("the cell's bucket") {
            guard let row = try store.value(at: EncryptedStore.stateKey),
                let base = try StoredSettings(rows: store.cellStateRows()).offsite(for: node)?.bucket
            else { return nil }
            var settings: BucketSettings = try options?.settings(for: base.url, base: base) ?? base
            settings.proxy = node.proxy
            let source: OpenBucket = try OpenBucket(settings, isReadOnly: true)
            let backup: OffsiteBackup = try OffsiteBackup(source, config: config, kit: kit)
            guard backup.reader.open(row, at: .configuration(EncryptedStore.stateKey)) != nil,
                try backup.repository.recoveryTime(until: nil, stopsAtBranch: false) > time
            else { return nil }
            StandardStreams.say("Reading later revocations from \(backup.url).")
            let latest: (state: RestoreRules.State, time: Timestamp) = try inScratch {
                try backup.restore(into: $0).latestAccess()
            }
            return latest.time > time ? Found(state: latest.state, time: latest.time, place: "\(backup.url)") : nil
        }
    }

    private func attempt<Value>(_ place: String, _ work: () throws -> Value?) -> Value? {
        do { return try work() } catch {
            let reason: String = (error as? StoreError)?.message ?? "\(error)"
            StandardStreams.say("warning: later revocations may be unknown, because \(place) cannot be read: \(reason)")
            return nil
        }
    }

    /// Lends a directory on the disk of the data, which has room for a store.
    private func inScratch<Value>(_ work: (EmbeddedStoreConfiguration) throws -> Value) throws -> Value {
        let path: String = data + "/access.check"
        func remove() throws {
            if FileManager.default.fileExists(atPath: path) { try FileManager.default.removeItem(atPath: path) }
        }
        var scratch: EmbeddedStoreConfiguration = (node ?? NodeConfiguration()).store
        scratch.directory = path
        try remove()
        let outcome: Result<Value, any Error> = Result { try work(scratch) }
        try remove()
        return try outcome.get()
    }

    private func opensRootKey(of state: RestoreRules.State) -> Bool {
        guard let config, let row = state.rows(under: [WrappedStoreKey.row])[TextKey(WrappedStoreKey.row)] else {
            return false
        }
        do { _ = try RootKeyCheck.open(WrappedStoreKey(decoding: row), with: config) } catch { return false }
        return true
    }

    /// Nil without a root key, which may be installed later. The rules then fail if they need it.
    func reader(of store: StandbyStore) throws -> OfflineReader? {
        guard let config, let row = try store.value(at: WrappedStoreKey.row) else { return nil }
        do {
            return OffsiteBackup.reader(for: try RootKeyCheck.open(WrappedStoreKey(decoding: row), with: config))
        } catch {
            StandardStreams.say("warning: the restore does without the root key: \(error)")
            return nil
        }
    }

    /// If the later state is that of a single node of 0.5.0 or earlier, gives its identities to the file. Returns what there is to say.
    func updateIdentityFile(from stored: StoredIdentities, after found: Found) throws -> [String] {
        guard stored.areInFile else { return [] }
        if config == nil, node == nil {
            return ["Without --config, no identity file is updated: take that of \(found.place) if it has one."]
        }
        guard let file = node?.identities?.file else { return [] }
        // Without an offsite backup, only the file has them.
        let former: String = found.place + file.dropFirst(data.count)
        if file.hasPrefix(data + "/"), FileManager.default.fileExists(atPath: former) {
            try IdentityFile.replace(file, with: IdentityFile.load(former), keeping: file + ".before-restore")
        } else {
            guard try stored.writeCopy(to: file) else { return [] }
        }
        return ["\(file) has the latest known tenants and keys."]
    }
}
