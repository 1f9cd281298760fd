import SansIO
import StorePorts

/// The row of a store that has stopped for a planned switch. Whoever opens the store next calls ``withdraw(in:now:)`` before it serves.
package struct PlannedSwitch: Equatable, Sendable {
    package static let row: String = "leader/planned-switch"
    /// How long the original waits for the next sign of the standby.
    package static let patience: Duration = .seconds(120)

    /// The row means nothing to a later incarnation.
    package let incarnation: Incarnation
    let id: UInt64

    package var change: ConfigurationChange {
        let text: String = ObjectName.text([incarnation.epoch, incarnation.id, id])
        return ConfigurationChange(key: Self.row, value: Array(text.utf8))
    }

    package static var removal: ConfigurationChange { ConfigurationChange(key: row, value: nil) }

    /// Ends the switch unless the standby has promoted. It blocks, and can be repeated after a failure.
    ///
    /// - Returns: the record that supersedes this store; nil if it may serve, once it has written ``removal``.
    package func withdraw(in repository: Repository, now: Timestamp) throws -> IncarnationRecord? {
        try repository.put(message(.withdrawing, now))
        var listing: PromotionListing = try PromotionListing(repository.bucket)
        if !listing.has(.resumed, of: id) {
            try repository.put(message(successor(in: listing) == nil ? .resumed : .yielded, now))
            listing = try PromotionListing(repository.bucket)
        }
        return try successor(in: listing).map { try repository.record(of: $0) }
    }

    private func successor(in listing: PromotionListing) -> Incarnation? {
        listing.incarnations.last { $0.id == id && $0 > incarnation }
    }

    func message(_ step: SwitchName.Step, _ now: Timestamp) -> SwitchName {
        SwitchName(incarnation: incarnation, id: id, step: step, time: now)
    }
}

extension PlannedSwitch {
    package init?(row bytes: [UInt8]) {
        guard let fields: [UInt64] = ObjectName.fields(of: String(decoding: bytes, as: UTF8.self), in: "", count: 3)
        else { return nil }
        self.init(incarnation: Incarnation(epoch: fields[0], id: fields[1]), id: fields[2])
    }
}

/// How the uploader stops its node for a planned switch.
package struct SwitchPorts: Sendable {
    /// Writes ``PlannedSwitch/change`` and closes the store, so that nothing more is acknowledged or delivered. It blocks.
    package var pause: @Sendable (PlannedSwitch) throws -> Void
    /// Starts the node anew, which then finds the row.
    package var restart: @Sendable (_ reason: String) -> Void

    package init(
        pause: @escaping @Sendable (PlannedSwitch) throws -> Void,
        restart: @escaping @Sendable (_ reason: String) -> Void
    ) {
        self.pause = pause
        self.restart = restart
    }
}
