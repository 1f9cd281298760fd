import SansIO
import StorePorts

/// The serving side of a planned switch: it stops the node, reports the last point, and has the node start anew if the standby goes away.
struct SwitchResponder: Sendable {
    private struct Pause: Sendable {
        let row: PlannedSwitch
        /// How often the standby has asked, and when that last changed, by this node's clock.
        var signs: Int
        var lastSign: Timestamp
    }

    /// An older request is that of a standby which has given up while no leader ran.
    private static let oldestRequest: Duration = .seconds(600)
    /// The node does not stop while so much is still to be uploaded.
    private static let longestLag: Duration = .seconds(30)

    private let context: UploadContext
    private var pause: Pause?

    init(_ context: UploadContext) { self.context = context }

    var isPaused: Bool { pause != nil }

    mutating func respond(to listing: PromotionListing, in repository: Repository) throws {
        guard let ports: SwitchPorts = context.ports.switching else { return }
        guard var current: Pause = pause else { return try begin(listing, repository, ports) }
        let id: UInt64 = current.row.id
        let now: Timestamp = context.ports.clock()
        let signs: Int = Self.signs(of: id, in: listing)
        if signs != current.signs {
            current.signs = signs
            current.lastSign = now
            pause = current
        }
        let state: UploadState = context.current
        if listing.has(.cancelled, of: id) || listing.has(.withdrawing, of: id) {
            end("the planned switch is cancelled", ports)
        } else if context.hasPassed(PlannedSwitch.patience, since: current.lastSign) {
            end("the standby of the planned switch has gone away", ports)
        } else if !listing.has(.ready, of: id) {
            guard state.hasWholeStream else { return end("the backup has a gap, so there is no switch", ports) }
            guard state.drain == .done, let point: RecoveryPoint = state.status.recoveryPoint else { return }
            try repository.put(current.row.message(.ready, now), point.text)
            context.log.notice("the last changes are offsite, and the standby can take over")
        }
    }

    /// Before the node enters the superseded state, in which it would never answer a standby that has seen `withdrawing`.
    func yield(to successor: Incarnation, _ listing: PromotionListing, in repository: Repository) throws {
        guard listing.has(.withdrawing, of: successor.id), !listing.has(.yielded, of: successor.id) else { return }
        let row: PlannedSwitch = PlannedSwitch(incarnation: context.incarnation, id: successor.id)
        try repository.put(row.message(.yielded, context.ports.clock()))
    }

    private static func signs(of id: UInt64, in listing: PromotionListing) -> Int {
        listing.messages.count { $0.id == id && $0.step == .asked }
    }

    private mutating func begin(_ listing: PromotionListing, _ repository: Repository, _ ports: SwitchPorts) throws {
        let now: Timestamp = context.ports.clock()
        let state: UploadState = context.current
        guard state.hasWholeStream, state.status.lag(at: now) <= context.policy.interval + Self.longestLag,
            let request: SwitchName = try openRequest(in: listing, repository)
        else { return }
        let row: PlannedSwitch = PlannedSwitch(incarnation: context.incarnation, id: request.id)
        context.log.notice("a standby asks for a planned switch, so the node stops serving")
        do {
            try ports.pause(row)
        } catch let error as StoreError where error.code == .closed {
            // The node is stopping anyway, and must not start anew.
            throw error
        } catch {
            // The row may be written. If it is not, the next start must not meet the same request again.
            defer { end("the node cannot stop for the planned switch: \(error)", ports) }
            return try repository.put(row.message(.refused, now), "it cannot stop: \(error)")
        }
        pause = Pause(row: row, signs: Self.signs(of: row.id, in: listing), lastSign: context.ports.clock())
        context.update { state in
            state.drain = .requested
            state.status.isPausedForSwitch = true
        }
    }

    /// Only the holder of the backup's keys can stop the node.
    private func openRequest(in listing: PromotionListing, _ repository: Repository) throws -> SwitchName? {
        let answered: Set<UInt64> = Set(listing.messages.filter { $0.step != .asked }.map(\.id))
        return try listing.messages.last { message in
            guard message.incarnation == context.incarnation, !answered.contains(message.id),
                !context.hasPassed(Self.oldestRequest, since: message.time)
            else { return false }
            return try repository.isSealedWithNewestKey(message.text)
        }
    }

    private func end(_ reason: String, _ ports: SwitchPorts) {
        context.update { $0.isStopping = true }
        ports.restart(reason)
    }
}
