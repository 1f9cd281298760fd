import ArgumentParser
import Backups
import CellMember
import EmbeddedStore
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import SansIO
import ServiceKit
import StorePorts
import Transport

/// Promotes the data directory of a configuration, whether it was restored from a bucket or from a directory. The caller must not have a
/// `PromotionLock`.
struct NodePromotion {
    /// Whether the copy does without the bucket's later changes.
    var asIs: Bool = false
    /// Whether it is promoted although its node would not serve.
    var isForced: Bool = false
    /// False if the caller has shown a plan of its own.
    var showsPlan: Bool = false
    var gains: GainConsent = .reporting
    /// The ID of the incarnation; nil for a random one.
    var id: UInt64?
    /// For a bucket that the caller has not opened.
    var options: BucketOptions?
    var kit: RecoveryKit?

    let node: NodeConfiguration
    let config: String
    private let opened: OffsiteBackup?

    var data: String { node.dataDirectory }

    /// Longer than an original waits before it withdraws from a planned switch.
    private static let decisionTime: Duration = .seconds(180)

    /// Without `backup`, it opens the bucket from which the copy was restored, or else the cell's own.
    init(_ node: NodeConfiguration, backup: OffsiteBackup?, config: String) {
        self.node = node
        self.config = config
        opened = backup
    }

    /// Nil if the directory has no copy that waits for a promotion.
    func run() async throws -> CellPromotion.Outcome? {
        let restored: RestoredBackup? = try Unpromoted(in: data) == nil ? RestoredBackup(in: data) : nil
        guard try Unpromoted(in: data) != nil || restored != nil else { return nil }
        let backup: OffsiteBackup = try opened ?? open()
        let promotion: CellPromotion = try makePromotion(in: backup.settings)
        let id: UInt64 = id ?? .random(in: 1 ... .max)
        if let restored {
            try prepare(restored, for: backup, id: id) {
                try promotion.check()
                try review(restored, against: backup)
            }
        }
        let owner: DataOwner = try DataOwner(of: data)
        defer { owner.end() }
        let lock: PromotionLock = try await takeLock()
        defer { withExtendedLifetime(lock) {} }
        if let url = try Unpromoted(in: data)?.url, url != "\(backup.url)" {
            throw PromotionFailure("\(data) was restored from \(url), not from \(backup.url)")
        }
        // An interrupted promotion has changed the store, so the original's changes no longer fit.
        if !asIs, let marker = try Unpromoted(in: data), marker.promotingTo == nil {
            try catchUp(with: backup, lock: lock)
        }
        let marker: Unpromoted? = try Unpromoted(in: data)
        if let marker { try review(marker) }
        if let marker, marker.promotingTo == nil {
            try gains.review(gains: FollowerGains(in: data).all())
            try carryAccess(to: marker)
        }
        let outcome: CellPromotion.Outcome = try await Self.decide(promotion, in: backup.repository, id: id)
        do { try warn(after: marker, backup) } catch {
            StandardStreams.say("warning: the promotion is complete, but the bucket cannot be compared: \(error)")
        }
        return outcome
    }

    /// Promotes a directory's copy of a cell that has no bucket, so that its peers follow it. Each call begins another incarnation.
    func runWithoutBucket() throws -> CellPromotion.Outcome {
        let promotion: CellPromotion = try makePromotion(in: nil)
        return try holdingDirectory {
            try leaveFormerCell(check: promotion.check)
            return try promotion.runWithoutBucket(
                superseding: Superseded(in: data)?.successor.incarnation ?? .first,
                now: .system,
                random: .random(in: 0 ... .max)
            )
        }
    }

    /// Why the node would not serve the copy.
    func obstacles() throws -> [String] {
        let site: DirectorySite = try makeSite()
        return try holdingDirectory { try site.withStore { try site.obstacles(with: $0) } }
    }

    func storedSettings() throws -> StoredSettings {
        let site: DirectorySite = try makeSite()
        return try holdingDirectory { try site.withStore { try StoredSettings(rows: $0.cellStateRows()) } }
    }

    /// Checks and renews the copy as a promotion does, and lets it start. It touches no bucket, and signs nothing.
    func rehearse() throws {
        let promotion: CellPromotion = try makePromotion(in: nil)
        try holdingDirectory { try promotion.rehearse(id: id ?? .random(in: 1 ... .max)) }
    }

    /// Works in the data directory as its owner, and alone.
    func holdingDirectory<Value>(_ work: () throws -> Value) throws -> Value {
        let owner: DataOwner = try DataOwner(of: data)
        defer { owner.end() }
        guard let lock = try PromotionLock.work(in: data) else {
            throw PromotionFailure("another promotion or a restore is running in \(data)")
        }
        return try withExtendedLifetime(lock, work)
    }

    private func open() throws -> OffsiteBackup {
        guard let text = try Unpromoted(in: data)?.url else {
            guard let url = try StoredSettings(storeIn: data).offsite(for: node)?.bucket.url else {
                throw PromotionFailure("the cell has no offsite backup, so the node needs no promotion")
            }
            return try OffsiteBackup(url, config: config, options: options, kit: kit)
        }
        let url: BucketURL = try BucketURL(text)
        // The original learns of a promotion only from its own bucket. A file that names the other one has asked for the change.
        if let named = node.offsite?.bucket.url, named != url,
            try StoredSettings(storeIn: data).offsite(for: node)?.bucket.url != url
        {
            throw PromotionFailure("\(data) was restored from \(url), but \(config) names \(named)")
        }
        return try OffsiteBackup(url, config: config, options: options, kit: kit)
    }

    /// A configuration that the node would refuse must not end the original.
    private func makeSite() throws -> DirectorySite {
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: config)
        let readiness: NodeReadiness = NodeReadiness(loaded: try LoadedConfiguration(config, environment: environment))
        var complete: NodeConfiguration = node
        if node.cellMembers == nil { try complete.addIdentities(environment: environment) }
        var site: DirectorySite = DirectorySite(node.store) { [node] in
            try CellSuccession(promoting: node, to: $0, now: .system)
        }
        site.findObstacles = readiness.obstacles
        return site
    }

    /// The promoted cell will upload to `bucket`.
    private func makePromotion(in bucket: BucketSettings?) throws -> CellPromotion {
        FileDescriptorLimit.raise()
        var site: DirectorySite = try makeSite()
        if isForced { site.findObstacles = { _ in [] } }
        if let bucket {
            site.makeRows = { [node] store in
                try StoredSettings(rows: store.cellStateRows()).relocating(to: bucket, for: node, now: .system)
            }
        }
        return CellPromotion(site: site)
    }

    /// In a planned switch, the original may be about to resume. The bucket then tells soon which of the two serves.
    private static func decide(_ promotion: CellPromotion, in repository: Repository, id: UInt64) async throws
        -> CellPromotion.Outcome
    {
        let deadline: ContinuousClock.Instant = .now + decisionTime
        while true {
            do { return try promotion.run(in: repository, now: .system, id: id) } catch SwitchFailure.undecided
                where .now < deadline
            {
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    private func warn(after marker: Unpromoted?, _ backup: OffsiteBackup) throws {
        let others: [String] = try node.formingMembers().filter { $0 != node.node }
        if !others.isEmpty {
            StandardStreams.say(
                "note: the cell serves only when \(others.joined(separator: ", ")) have started too, without data of their own"
            )
        }
        if try marker?.lags(behind: backup.repository) == true {
            StandardStreams.say(
                "warning: the bucket has later changes than this copy. Repeat later revocations and deletions of keys, "
                    + "and run `busbar export` on the original if it is still there"
            )
        }
        if let own = try WrappedStoreKey.read(in: data), let latest = try backup.repository.latestKey(),
            own.rootKey != latest.rootKey, own.time <= latest.time
        {
            StandardStreams.say(
                "warning: this cell uses the retired root key \(own.rootKey); the original had rotated to \(latest.rootKey). "
                    + "Rotate again: make the new key encryption.rootKey, list the retired one in "
                    + "encryption.previousRootKeys, start the node, and run `busbar encryption rotate`"
            )
        }
    }

    private func catchUp(with backup: OffsiteBackup, lock: PromotionLock) throws {
        do { try backup.restore(into: node.store, lock: lock, consent: gains).catchUpForPromotion() } catch
            where !(error is Confirmation.Declined || error is ValidationError)
        {
            var remedies: [String] = ["correct that and run the command again"]
            if let point = try Unpromoted(in: data)?.point {
                let time: String = CivilTime(point.time).iso8601
                remedies.append("add --as-is to promote the state of \(time), without later events and revocations")
            } else if let time = (error as? RepositoryDamage)?.lastRestorable {
                remedies.append("run `busbar restore` with --until \(CivilTime(time).iso8601) first")
            }
            throw PromotionFailure(
                "the copy is not promoted, because it cannot catch up with the bucket: "
                    + "\((error as? StoreError)?.message ?? "\(error)"). To go on, \(remedies.joined(separator: ", or "))"
            )
        }
    }

    /// The store that was set aside may have had changes that it could not upload. A copy of an earlier time has those already.
    private func carryAccess(to marker: Unpromoted) throws {
        guard let point: RecoveryPoint = marker.point else { return }
        var later = LaterAccess(in: data, config: config, node: node, consent: gains)
        later.readsBucket = false
        let store: StandbyStore = try StandbyStore.open(configuration: node.store)
        defer { store.close() }
        let carried: (found: LaterAccess.Found, lines: [String])? =
            try marker.access == nil ? later.carry(into: store, of: point.time) : nil
        try later.reviewReplacement(by: store, of: max((marker.access ?? point).time, carried?.found.time ?? .zero))
        guard let carried else { return }
        let warn: (String) -> Void = { StandardStreams.say("warning: \($0)") }
        try store.overwrite(NodeAdaptation(node, wrapped: nil, opens: { _ in true }, warn: warn).settle(store))
        try store.persist()
        for line in carried.lines { print(line) }
    }

    /// Asks a follower to end, and waits for that or for the end of another command.
    private func takeLock() async throws -> PromotionLock {
        var request: PromotionLock?
        defer { withExtendedLifetime(request) {} }
        if let lock = try PromotionLock.work(in: data) { return lock }
        StandardStreams.say("Waiting for the restore of \(data) to end.")
        while true {
            request = try request ?? PromotionLock.request(in: data)
            if let lock = try PromotionLock.work(in: data) { return lock }
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}
