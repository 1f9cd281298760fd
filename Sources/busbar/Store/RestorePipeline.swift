import Backups
import CellMember
import EmbeddedStore
import Enrollment
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import SansIO
import StorePorts
import Transport

/// What a restore has put in place.
struct RestoreReport {
    /// The recovery point.
    var time: Timestamp
    /// The time of the state that has supplied the rows that do not go back.
    var accessTime: Timestamp
    /// What to tell the operator.
    var lines: [String]
}

/// The one way from a backup to a data directory (decision 74). Its methods block.
///
/// A source only supplies states. `RestoreRules` decide what goes back in time, and `StoreRenewal` makes the result safe against what
/// peers have seen: at once for a directory, and at the promotion for a bucket, whose copy may follow the original until then.
struct RestorePipeline {
    enum Source {
        case directory(String, log: String?)
        case bucket(OffsiteBackup)
    }

    typealias Settling = (StandbyStore) throws -> [ConfigurationChange]

    var until: Timestamp?
    /// See ``OffsiteRestore/homesElsewhere``.
    var homesElsewhere: [AccountID: String] = [:]
    /// Whether the identity file and the key ring that the node's configuration names may change.
    var adaptsFiles: Bool = true
    /// Gets each consistent store before it is in place, and returns further rows.
    var settle: Settling = { _ in [] }
    /// The configuration file that names the root key, which a directory with a log may need.
    var config: String?
    /// Opens a sealed directory, as that root key does.
    var kit: RecoveryKit?
    /// Whether a directory's copy takes later revocations from the cell's bucket, and the options that open that.
    var readsBucket: Bool = true
    var bucket: BucketOptions?
    /// Whether a store in the data directory is set aside. Otherwise it is refused.
    var replacesStore: Bool = false
    let consent: GainConsent

    private let source: Source
    private let data: String
    private let node: NodeConfiguration?

    init(_ source: Source, into data: String, node: NodeConfiguration?, consent: GainConsent) {
        self.consent = consent
        self.source = source
        self.data = data
        self.node = node
    }

    /// A bucket's copy goes on where an earlier run has ended.
    func run() throws -> RestoreReport {
        switch source {
        case .bucket(let backup):
            let moved: [String] = try replacesStore ? makeRoom(for: backup) : []
            for line in moved { print(line) }
            try RestoreCommand.requireNoCell(in: data)
            var report: RestoreReport = try withCopy(of: backup) { try restore($0, from: backup) }
            report.lines += try formerStores(of: backup).carryCommands()
            return report
        case .directory(let path, let log):
            FileDescriptorLimit.raise()
            let backup: Backup = try OpenedBackup(at: path, kit: kit, config: config).backup
            let swap = StoreSwap(data: data)
            if replacesStore, swap.isUnfinished { _ = try swap.exclusively(swap.finish) }
            guard replacesStore, swap.hasStore else {
                try RestoreCommand.requireNoCell(in: data)
                return try restore(backup, log: log, replacing: nil)
            }
            return try swap.exclusively {
                try requireNoPromotion()
                return try restore(backup, log: log, replacing: swap)
            }
        }
    }

    private func restore(_ backup: Backup, log given: String?, replacing swap: StoreSwap?) throws -> RestoreReport {
        var later = LaterAccess(in: data, config: config, node: node, consent: consent)
        later.kit = kit
        later.options = bucket
        later.readsBucket = readsBucket
        later.isStoreInPlace = swap != nil
        let log: String? = try log(for: backup, given: given)
        var restore = DirectoryRestore(backup: backup, log: log, until: until, later: later)
        restore.settle = checking(settle)
        var report: RestoreReport = try swap.map(restore.run(replacing:)) ?? restore.run(into: data)
        try forgetFormerStore()
        report.lines += try FormerStores(of: data, identity: StoreIdentity(in: data)).carryCommands(log: log)
        return report
    }

    /// The node's own log may have been set aside by an earlier run. The latest one that continues the backup counts.
    private func log(for backup: Backup, given: String?) throws -> String? {
        func resolved(_ path: String) -> String { URL(fileURLWithPath: path).resolvingSymlinksInPath().path }
        let own: [String] = ["", "/cell", "/cell/log"].map { resolved(data) + $0 }
        guard given.map({ own.contains(resolved($0)) }) ?? (until != nil) else { return given }
        var failure: (any Error)?
        for place in try [data] + FormerStores.folders(in: data) where CellDirectory.exists(in: place) {
            do {
                _ = try CellHistory(at: place).place(of: backup.manifest, until: until)
                return place
            } catch {
                failure = failure ?? error
            }
        }
        throw failure ?? RestoreFailure("\(data) has no log of a cell: name one with --log")
    }

    /// Sets a store aside, unless it is a copy of this bucket. Returns what there is to say.
    private func makeRoom(for backup: OffsiteBackup) throws -> [String] {
        let swap = StoreSwap(data: data)
        let url: String = "\(backup.url)"
        guard try swap.isUnfinished || swap.hasStore && Unpromoted(in: data)?.url != url else { return [] }
        if let until { try backup.repository.requireCheckpoint(before: until) }
        return try swap.exclusively {
            var place: String? = try swap.finish()
            try requireNoPromotion()
            if try swap.hasStore && Unpromoted(in: data)?.url != url {
                // The marker keeps the node from beginning an empty store.
                place = try swap.replaceStore { try Unpromoted(url: url, newest: .first).write(in: swap.staging) }
            }
            return place.map { [Self.line(aboutStoreAt: $0)] } ?? []
        }
    }

    /// The original may be superseded already.
    private func requireNoPromotion() throws {
        guard try Unpromoted(in: data)?.promotingTo != nil else { return }
        throw RestoreFailure("the promotion of \(data) was interrupted: run `busbar promote` again")
    }

    private func formerStores(of backup: OffsiteBackup) -> FormerStores {
        FormerStores(of: data, identity: StoreIdentity(keyID: backup.wrapped.keyID))
    }

    static func line(aboutStoreAt place: String) -> String {
        "Moved the former store to \(place). Remove it when you have checked the data."
    }

    /// Keeps a bucket's copy current until a promotion waits. `reached` gets each new recovery point.
    func follow(reached: (Timestamp) -> Void) throws {
        guard case .bucket(let backup) = source else { throw RestoreFailure("only a bucket can be followed") }
        let interval: Duration = backup.node.offsite?.interval ?? .seconds(2)
        try withCopy(of: backup) { restore in
            for line in try formerStores(of: backup).carryCommands() { StandardStreams.say(line) }
            try restore.follow {
                let end: ContinuousClock.Instant = .now + interval
                while .now < end, !PromotionLock.isRequested(in: data) { Thread.sleep(forTimeInterval: 0.1) }
            } reached: {
                reached($0.time)
            }
        }
    }

    private func withCopy<Value>(of backup: OffsiteBackup, _ work: (OffsiteRestore) throws -> Value) throws -> Value {
        var store: EmbeddedStoreConfiguration = (node ?? backup.node).store
        store.directory = data
        FileDescriptorLimit.raise()
        let owner: DataOwner = try DataOwner(of: data)
        defer { owner.end() }
        let restore: OffsiteRestore = try backup.restore(into: store, consent: consent)
        let adapt: Settling = adaptsFiles ? restore.settle : { _ in [backup.storeKeyRow] }
        restore.settle = checking { [settle] in try adapt($0) + settle($0) }
        try forgetFormerStore()
        return try work(restore)
    }

    private func restore(_ restore: OffsiteRestore, from backup: OffsiteBackup) throws -> RestoreReport {
        restore.homesElsewhere = homesElsewhere
        let past: OffsiteRestore.PastState? = try until.map(restore.restore(until:))
        let time: Timestamp = try (past?.point ?? restore.restoreLatest()).time
        let known: Timestamp = restore.accessTime ?? time
        let first: String = "Restored \(backup.url) to \(data). The recovery point is \(CivilTime(time).iso8601)."
        let lines: [String] = [first] + Self.lines(access: known, data: time, notes: past?.notes ?? [])
        return RestoreReport(time: time, accessTime: known, lines: lines)
    }

    /// What to say of a store that has its access from a later state than its data.
    static func lines(access: Timestamp, data: Timestamp, notes: [String]) -> [String] {
        guard access > data else { return notes }
        return ["Accounts, IAM, tenant keys and revocations are those of \(CivilTime(access).iso8601)."] + notes
    }

    /// Adds a warning of rows that no table declares. A follower gives it once.
    private func checking(_ settle: @escaping Settling) -> Settling {
        let rules: RestoreRules = RestoreRules(reader: nil)
        var hasWarned: Bool = false
        return { store in
            if !hasWarned, let text = try rules.warning(aboutUndeclaredRowsIn: store) {
                StandardStreams.say("warning: \(text)")
                hasWarned = true
            }
            return try settle(store)
        }
    }

    /// Removes what the data directory knows of the store that was there before.
    private func forgetFormerStore() throws {
        CellDirectory.noteReplacedStore(in: data)
        try InviterFile.remove(in: data)
        try SingleNodeSettings.forgetStore(in: data)
    }
}

extension OffsiteBackup {
    /// The store key in the form that this machine's root key opens.
    fileprivate var storeKeyRow: ConfigurationChange {
        ConfigurationChange(key: WrappedStoreKey.row, value: wrapped.encoded)
    }
}
