import Consensus
import StorePorts

/// What all parts of a member know from its start. Any thread may read it.
package struct MemberSetup: Sendable {
    package let own: CellMember
    /// The members in the configuration, which may differ from those in the log.
    package let members: CellSettings
    package let identities: CellIdentities
    /// This member's greeting while it has no log.
    private(set) var greeting: CellGreeting
    /// The changes of address that an operator has begun on this machine.
    package var moves: [MemberMove] = [] {
        didSet { greeting.movedTo = moves.first { $0.name == own.name }?.host }
    }
    package let board: CellBoard
    let log: CellLogger
    /// The disk counts as full below this many free bytes.
    package var minimumFreeBytes: UInt64 = 0
    /// The longest time between two flushes of the store, after which the log can be truncated.
    package var persistInterval: Duration = Self.defaultPersistInterval
    /// How long the log is kept for a member that does not respond.
    package var longestAbsence: Duration = .seconds(3600)
    /// The newest format of changes that the member says it reads.
    package var format: UInt8 = StoreMark.newestFormat

    package static let defaultPersistInterval: Duration = .seconds(30)

    /// `hasStore` tells whether the data directory has a store, of a single node or of this member.
    package init(own: CellMember, members: CellSettings, identities: CellIdentities, hasStore: Bool, log: CellLogger) {
        (self.own, self.members, self.identities, self.log) = (own, members, identities, log)
        var greeting = CellGreeting(name: own.name, id: own.id)
        greeting.configured = members.configured
        greeting.hasStore = hasStore
        self.greeting = greeting
        board = CellBoard(CellStatus(node: own.name, role: .standby(active: nil), obstacle: "starting"))
    }

    /// What this member's part in the log depends on.
    var replicaSettings: Replica.Settings {
        var settings = Replica.Settings()
        settings.keptBytes = members.logBytes
        settings.format = format
        return settings
    }
}
