import AccessReview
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
/// or that in the cell's bucket (decision 74).
struct LaterAccess {
    /// A state that is later than the store's.
    struct Found {
        let state: RestoreRules.State
        let time: Timestamp
        /// A directory or a URL.
        var place: String
    }

    let data: String
    /// The file that names the root key, and its content.
    let config: String?
    let node: NodeConfiguration?
    var kit: RecoveryKit?
    var options: BucketOptions?
    var readsBucket: Bool = true
    /// Whether the data directory still has the store that is replaced.
    var isStoreInPlace: Bool = false
    let consent: GainConsent

    /// What the promotion and the renewal of the store build on.
    private static let ownRows: [String] = [StoreOrigins.key, "leader/succession/"]
    /// What is of use only with a later root key.
    private static let keyRows: [String] = [
        WrappedStoreKey.row, "leader/backup-keys", "leader/recovery/", "leader/rotation-version",
    ]
    /// Where accounts are hosted. An account must stay with its data.
    private static let hostingRows: [String] = ["move/", "identity/", "cell-state/", "grant/", "leader/group/"]
    /// The marks of deleted secrets, deactivated keys and what files have suspended, which hold wherever the accounts are.
    private static let revocationRows: [String] = ["revoked/", "inactive/", "withheld/", "suspended/"].map {
        "cell-state/entry/" + $0
    }

    init(in data: String, config: String?, node: NodeConfiguration?, consent: GainConsent) {
        (self.data, self.config, self.node) = (data, config, node)
        self.consent = consent
    }

    /// Changes a store whose latest changes are of `time`. Returns nil if nothing later is known, and otherwise what there is to say.
    /// It throws if the result gives access that the later state did not, and the operator does not agree.
    func carry(into store: StandbyStore, of time: Timestamp) throws -> (found: Found, lines: [String])? {
        let reader: OfflineReader? = try reader(of: store)
        let rules: RestoreRules = RestoreRules(reader: reader)
        let replaced: Found? = replacedState(of: store, after: time)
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
        try consent.review(rules.change(from: found.state, to: store))
        return (found, lines + notes.filter { !haveMoved || !$0.hasPrefix("Accounts that") })
    }

    static func line(about found: Found) -> String {
        "Access and revocations are carried forward from \(found.place), as of \(CivilTime(found.time).iso8601)."
    }

    /// The state of the latest store that was set aside; nil if none continues `store` beyond `time`.
    func replacedState(of store: StandbyStore, after time: Timestamp) -> Found? {
        let all: [ReplacedStore] = replacedStores(of: store, includingNeighbours: true)
        let stores: [ReplacedStore] = all.filter(\.isContinuation)
        if stores.isEmpty, !all.isEmpty {
            let places: String = all.map(\.path).joined(separator: ", ")
            StandardStreams.say("No revocations are taken from \(places), which does not continue the restored store.")
        }
        // A log tells its time only to the second.
        guard let latest = stores.max(by: { $0.time < $1.time }), latest.time + .seconds(1) > time else { return nil }
        return state(of: latest).map { Found(state: $0, time: latest.time, place: latest.path) }
    }

    /// Compares a store that has the access of `time` with the one that it replaces, if that is later but has not supplied any.
    /// It throws if the operator does not agree to the gains.
    func reviewReplacement(by store: StandbyStore, of time: Timestamp) throws {
        guard let last = replacedStores(of: store, includingNeighbours: false).first,
            last.time > time + .seconds(last.isContinuation ? 1 : 0),
            try Superseded(in: last.path) == nil, let state = state(of: last)
        else { return }
        try consent.review(RestoreRules(reader: reader(of: store)).change(from: state, to: store))
    }

    /// Those in the data directory come first, the last one before the others.
    private func replacedStores(of store: StandbyStore, includingNeighbours: Bool) -> [ReplacedStore] {
        guard let identity = FormerStores.attempt(data, { try StoreIdentity(row: store.value(at:)) }) else { return [] }
        let former = FormerStores(of: data, identity: identity)
        let own: [String] = isStoreInPlace && former.hasStore(at: data) ? [data] : []
        return (own + former.inside + (includingNeighbours ? former.beside : [])).compactMap { place in
            FormerStores.attempt(place) { try ReplacedStore(at: place, beside: store) }
        }
    }

    private func state(of store: ReplacedStore) -> RestoreRules.State? {
        FormerStores.attempt(store.path) {
            try inScratch { try store.latestState(by: RestoreRules(reader: nil), in: $0) }
        }
    }

    private func bucketState(of store: StandbyStore, after time: Timestamp) -> Found? {
        guard readsBucket, let config, let node else { return nil }
        return FormerStores.attempt("the cell's bucket") {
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
            return try latestState(in: backup, after: time)
        }
    }

    /// Restores the latest state of a bucket beside the store, and removes it again. Nil unless it is later than `time`.
    func latestState(in backup: OffsiteBackup, after time: Timestamp) throws -> Found? {
        let latest: (state: RestoreRules.State, time: Timestamp) = try inScratch {
            try backup.restore(into: $0, consent: consent).latestAccess()
        }
        return latest.time > time ? Found(state: latest.state, time: latest.time, place: "\(backup.url)") : nil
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

    /// If the later state has its identities in a file (up to format 6), gives them to the file. Returns what there is to say.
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
