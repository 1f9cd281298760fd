import AccessReview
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
    /// Shows the plan for a copy from a bucket. It never asks, because the copy is behind the bucket only with `--until` or `--as-is`.
    func review(_ marker: Unpromoted) throws {
        guard showsPlan, marker.promotingTo == nil, let point = marker.point else { return }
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

    /// Shows the plan for a copy from a directory, and asks if it has access that the bucket's later state has not. The node must be
    /// stopped.
    func review(_ restored: RestoredBackup, against backup: OffsiteBackup) throws {
        guard showsPlan else { return }
        var plan: ChangePlan = basicPlan
        let time: String = CivilTime(restored.time).iso8601
        plan.steps.append("The copy is from a backup of \(time), and takes nothing from the bucket")
        var latest: LaterAccess.Found?
        do {
            let later = LaterAccess(in: data, config: config, node: node, consent: gains)
            latest = try later.latestState(in: backup, after: restored.time)
        } catch {
            // A damaged bucket is a usual reason to restore from a directory.
            let reason: String = (error as? StoreError)?.message ?? "\(error)"
            plan.steps.append("Repeat the revocations since then, which the bucket cannot tell: \(reason)")
        }
        try Confirmation.review(plan, question: "Promote the copy?", yes: true)
        if let latest { try gains.review(change(from: latest.state, by: RestoreRules(reader: backup.reader))) }
    }

    private var basicPlan: ChangePlan {
        var plan: ChangePlan = ChangePlan()
        plan.steps = ["The original of cell \(node.cell) stops for good, if it still runs"]
        if isForced { plan.steps.append("Nothing checks whether this node can serve in its place") }
        return plan
    }

    /// Up to format 6, the store of a single node may have its identities in a file.
    private func change(from latest: RestoreRules.State, by rules: RestoreRules) throws -> AccessChange {
        let store: StandbyStore = try StandbyStore.open(configuration: node.store)
        defer { store.close() }
        guard try StoredIdentities(in: store).areInFile, let file = node.identities?.file,
            FileManager.default.fileExists(atPath: file)
        else { return try rules.change(from: latest, to: store) }
        var own: StoredAccess = try rules.access(in: rules.latestState(of: store))
        own.merge(AccessSurvey(of: try IdentityFile.load(file)).access)
        return own.replacing(try rules.access(in: latest))
    }
}
