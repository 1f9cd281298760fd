import Backups
import EmbeddedStore
import EventModel
import Foundation
import NodeSettings
import Offsite
import SansIO
import ServiceKit
import StorePorts
import Trust

/// What `busbar promote` says before it supersedes the original.
extension NodePromotion {
    /// Who agrees to the harm of a promotion.
    enum Consent {
        /// The caller has shown a plan of its own.
        case ofCaller
        /// `yes` is the flag of the command.
        case ofOperator(yes: Bool)
    }

    private static let namedKeys: Int = 5

    /// Shows the plan for a copy from a bucket. It never asks, because the copy is behind the bucket only with `--until` or `--as-is`.
    func review(_ marker: Unpromoted) throws {
        guard case .ofOperator = consent, marker.promotingTo == nil, let point = marker.point else { return }
        var plan: ChangePlan = basicPlan
        let time: String = CivilTime(point.time).iso8601
        if marker.until != nil { plan.losses.append("the data goes back to \(time)") }
        if asIs {
            let access: String = CivilTime((marker.access ?? point).time).iso8601
            plan.losses.append("the copy does not catch up, so keys that were deleted after \(access) work again")
        }
        if plan.losses.isEmpty { plan.steps.append("The copy has what the bucket has, up to \(time)") }
        try Confirmation.review(plan, question: "Promote the copy?", yes: true)
    }

    /// Shows the plan for a copy from a directory, and asks if that would bring back access keys. The node must be stopped.
    func review(_ restored: RestoredBackup, against backup: OffsiteBackup) throws {
        guard case .ofOperator(let yes) = consent else { return }
        var plan: ChangePlan = basicPlan
        let time: String = CivilTime(restored.time).iso8601
        plan.steps.append("The copy is from a backup of \(time), and takes nothing from the bucket")
        let own: Set<String> = try accessKeysOfCopy()
        var revived: [String] = []
        do {
            if !own.isEmpty, let latest = try accessKeys(in: backup, after: restored.time) {
                revived = own.subtracting(latest).sorted()
            }
        } catch {
            // A damaged bucket is a usual reason to restore from a directory.
            let reason: String = (error as? StoreError)?.message ?? "\(error)"
            plan.steps.append("Repeat the deletions of access keys since then, which the bucket cannot tell: \(reason)")
        }
        if !revived.isEmpty {
            let more: String = revived.count > Self.namedKeys ? " and \(revived.count - Self.namedKeys) more" : ""
            plan.losses.append(
                "these access keys work in the copy, but not in the later state of the bucket: "
                    + "\(revived.prefix(Self.namedKeys).joined(separator: ", "))\(more). Restore \(backup.url) instead, "
                    + "or delete them again"
            )
        }
        try Confirmation.review(plan, question: "Promote the copy?", yes: yes)
    }

    private var basicPlan: ChangePlan {
        var plan: ChangePlan = ChangePlan()
        plan.steps = ["The original of cell \(node.cell) stops for good, if it still runs"]
        if isForced { plan.steps.append("Nothing checks whether this node can serve in its place") }
        return plan
    }

    private func accessKeysOfCopy() throws -> Set<String> {
        let store: StandbyStore = try StandbyStore.open(configuration: node.store)
        defer { store.close() }
        let stored: StoredIdentities = try StoredIdentities(in: store)
        guard stored.areInFile, let file = node.identities?.file, FileManager.default.fileExists(atPath: file) else {
            return try Self.accessKeys(of: stored.file, in: store)
        }
        return try Self.accessKeys(of: IdentityFile.load(file), in: store)
    }

    /// Restores the latest state of the bucket beside the copy, and removes it again. Nil unless that state is later than `time`.
    private func accessKeys(in backup: OffsiteBackup, after time: Timestamp) throws -> Set<String>? {
        var scratch: EmbeddedStoreConfiguration = node.store
        scratch.directory = data + "/promotion.check"
        func removeScratch() throws {
            guard FileManager.default.fileExists(atPath: scratch.directory) else { return }
            try FileManager.default.removeItem(atPath: scratch.directory)
        }
        try removeScratch()
        let outcome: Result<Set<String>?, any Error> = Result {
            var keys: Set<String>?
            let restore: OffsiteRestore = try backup.restore(into: scratch)
            restore.settle = { store in
                keys = try Self.accessKeys(of: StoredIdentities(in: store).file, in: store)
                return []
            }
            let point: RecoveryPoint = try restore.restoreLatest()
            return restore.accessTime ?? point.time > time ? keys : nil
        }
        try removeScratch()
        return try outcome.get()
    }

    /// The IDs of the active keys of an identity file, and of all keys that were made with IAM.
    private static func accessKeys(of identities: IdentityFile, in store: StandbyStore) throws -> Set<String> {
        let filed: [IdentityFile.Key] = identities.accounts.flatMap { $0.keys + $0.principals.flatMap(\.keys) }
        let rows: [ConfigurationEntry] = try store.configuration(prefix: "iam-key/")
        return Set(
            filed.filter(\.active).map(\.id) + rows.compactMap { $0.key.split(separator: "/").last.map(String.init) }
        )
    }
}
