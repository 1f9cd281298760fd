import AccessReview
import Backups
import CellMember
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

/// A backup in a directory, and perhaps the log that continues it, as a source of the ``RestorePipeline``. A failure leaves nothing behind.
struct DirectoryRestore {
    /// The end of the log.
    private struct Latest {
        let rules: RestoreRules
        let state: RestoreRules.State
        let time: Timestamp
    }

    /// The later state that has supplied the access, and the identities that the copy has from it.
    private struct Supplier {
        var found: LaterAccess.Found
        let identities: StoredIdentities
    }

    /// Ends a pass whose store is not wanted.
    private struct Discard: Error {}

    let backup: Backup
    let log: String?
    let until: Timestamp?
    let later: LaterAccess
    var settle: RestorePipeline.Settling = { _ in [] }

    func run(into data: String) throws -> RestoreReport {
        var supplier: Supplier?
        var report: RestoreReport = try restore(into: data, noting: &supplier)
        if let supplier {
            report.lines += try later.updateIdentityFile(from: supplier.identities, after: supplier.found)
        }
        return report
    }

    /// Prepares the copy beside the store of the data directory, which is set aside only when nothing can fail any more.
    func run(replacing swap: StoreSwap) throws -> RestoreReport {
        var supplier: Supplier?
        var report = RestoreReport(time: .zero, accessTime: .zero, lines: [])
        let place: String = try swap.replaceStore { report = try restore(into: swap.staging, noting: &supplier) }
        report.lines.append(RestorePipeline.line(aboutStoreAt: place))
        guard var supplier else { return report }
        if supplier.found.place == swap.data { supplier.found.place = place }
        report.lines += try later.updateIdentityFile(from: supplier.identities, after: supplier.found)
        return report
    }

    private func restore(into data: String, noting supplier: inout Supplier?) throws -> RestoreReport {
        let history: CellHistory? = try log.map { try CellHistory(at: $0) }
        let place: BackupManifest.LogPlace? = try history?.place(of: backup.manifest, until: until)
        func repeatLog(in store: StandbyStore) throws -> CellHistory.Reach? {
            guard let history, let place else { return nil }
            return try history.repeatChanges(from: place, until: until, in: store)
        }
        var latest: Latest?
        if until != nil, let history, let place { latest = try readLatest(in: data, of: history, from: place) }
        let taken: Timestamp = Timestamp(rfc3339: backup.manifest.time) ?? .zero
        var report: RestoreReport = RestoreReport(
            time: taken,
            accessTime: taken,
            lines: ["Restored to \(later.data): \(backup.summary)"]
        )
        var carriedFrom: Supplier?
        try copy(into: data) { store in
            if let reach = try repeatLog(in: store) {
                let notes: [String] = try latest.map { try $0.rules.carry($0.state, into: store) } ?? []
                if let latest { try later.consent.review(latest.rules.change(from: latest.state, to: store)) }
                let last: String = "The last changes from the log are of \(CivilTime(reach.time).iso8601)."
                report.time = reach.time
                report.accessTime = latest?.time ?? reach.time
                report.lines += RestorePipeline.lines(access: report.accessTime, data: reach.time, notes: notes)
                report.lines.append(reach.isEnd ? last + " The log has no later ones." : last)
            } else if let carried = try later.carry(into: store, of: taken) {
                carriedFrom = Supplier(found: carried.found, identities: try StoredIdentities(in: store))
                report.accessTime = max(taken, carried.found.time)
                report.lines += carried.lines
            }
            try later.reviewReplacement(by: store, of: report.accessTime)
            try renew(store, of: report.time)
        }
        supplier = carriedFrom
        return report
    }

    /// Copies the backup, and moves it into the data directory unless `change` throws.
    private func copy(into data: String, change: @escaping (StandbyStore) throws -> Void) throws {
        var failure: (any Error)?
        do throws(StoreError) {
            try backup.restore(to: data) { store throws(StoreError) in
                do { try change(store) } catch {
                    failure = error
                    throw StoreError(.failed, "\(error)")
                }
            }
        } catch {
            throw failure ?? error
        }
    }

    /// Repeats the whole log in a copy that is then removed, so the directory needs the space of one store. If the log's later part is
    /// corrupt, which the data does not need, the state is the one before that.
    private func readLatest(in data: String, of history: CellHistory, from place: BackupManifest.LogPlace) throws
        -> Latest?
    {
        var latest: Latest?
        do {
            try copy(into: data) { store in
                var time: Timestamp = place.mark.time
                do throws(StoreError) {
                    _ = try history.repeatChanges(from: place, until: nil, in: store) { time = $0 }
                } catch {
                    guard error.code == .corrupt else { throw error }
                    StandardStreams.say("warning: later revocations may be unknown, because \(error.message)")
                }
                let rules: RestoreRules = RestoreRules(reader: try later.reader(of: store))
                latest = Latest(rules: rules, state: try rules.latestState(of: store), time: time)
                throw Discard()
            }
        } catch is Discard {}
        return latest
    }

    /// Keeps the store from the original's origin, addresses and bucket.
    private func renew(_ store: StandbyStore, of time: Timestamp) throws {
        var rows: [ConfigurationChange] = try NodeAdaptation.enrollments(of: backup.manifest.origin.cell, in: store)
        // Only an encrypted store can have an offsite backup.
        if try store.value(at: WrappedStoreKey.row) != nil {
            rows.append(RestoredBackup(of: time, restoredAt: .system).change)
        }
        try StoreRenewal.renew(store, origin: .random(in: 1 ... .max), with: rows + settle(store))
    }
}
