import EventModel
import SansIO

/// What the operator has asked of `busbar recover`.
package struct RecoveryOptions: Sendable {
    package var purpose: Recovery.Purpose
    package var address: String?
    /// In RFC 3339.
    package var until: String?
    /// An enrollment listener of the issuing cell.
    package var issuer: NodeEndpoint?
    package var setsAside: Bool = false
    package var starts: Bool = false
    package var isWithoutBucket: Bool = false

    package init(_ purpose: Recovery.Purpose) { self.purpose = purpose }

    var goal: Timestamp? { until.flatMap { Timestamp(rfc3339: $0) } }

    func request(for backup: any RecoveryBackup) -> RecoveryProgress.Request {
        RecoveryProgress.Request(source: backup.name, purpose: purpose, address: address, until: until)
    }
}

/// What the files of a recovered node must say about other cells.
package struct RecoverySetup: Sendable {
    /// The cells of its group; empty without one.
    package var cells: [String] = []
    /// Those that have left the group.
    package var removed: [String] = []
    /// The peer listener of the first cell, if that is on this machine.
    package var seed: NodeEndpoint?
    package var issuer: NodeEndpoint?
    /// The cells that come to this machine too, and so need not find this one.
    var companions: [String] = []

    mutating func remove(_ retired: [String]) {
        removed += cells.filter(retired.contains)
        cells.removeAll(where: retired.contains)
    }
}
