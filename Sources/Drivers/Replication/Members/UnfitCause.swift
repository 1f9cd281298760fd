/// Why a member should not lead its cell. It still votes and replicates. The cases are in order of severity, the worst first.
package enum UnfitCause: String, CaseIterable, Sendable {
    case rootKey, store, disk, sealingKey, certificate, certificateCoverage, settings, drained, version, clock, backup

    /// A member's penalty is the sum of the weights of its causes, so one cause outweighs all lesser ones together.
    ///
    /// Members of different versions compare penalties, so a weight must never change. `rootKey` is the highest, because such a
    /// member cannot serve at all.
    var weight: UInt32 {
        switch self {
        case .rootKey: 1 << 31
        case .store: 1 << 30
        case .disk: 1 << 27
        case .sealingKey: 1 << 24
        case .certificate: 1 << 21
        case .certificateCoverage: 1 << 18
        case .settings: 1 << 15
        case .drained: 1 << 12
        case .version: 1 << 9
        case .clock: 1 << 6
        case .backup: 1 << 3
        }
    }

    /// Whether the cause is part of routine maintenance, and no fault.
    package var isPlanned: Bool { self == .drained || self == .version }

    /// Whether a leader with this cause may refuse deliveries that a fit member would make.
    package var affectsDeliveries: Bool { self == .sealingKey || self == .certificateCoverage || self == .settings }

    /// What the operator does about it.
    package var remedy: String {
        switch self {
        case .store: "Check its disk. It fetches a copy of an intact store by itself."
        case .disk: "Free space in its data directory."
        case .rootKey: "Give it the `encryption` settings of another member, and access to that key."
        case .sealingKey: "Copy the sealing key from another member, and restart it."
        case .certificate: "Install a new certificate on it."
        case .certificateCoverage: "Install a certificate on it that covers all accounts of the cell."
        case .settings: "Correct its configuration, and reload it."
        case .drained: "End the drain after the maintenance."
        case .version: "Upgrade it to the version of the other members."
        case .clock: "Set its clock, for example with NTP."
        case .backup: "Give it the credentials, the network access and the permissions that the offsite backup needs."
        }
    }
}

/// One reason why a member is unfit to lead.
package struct MemberProblem: Equatable, Sendable {
    package var cause: UnfitCause
    /// A clause for the operator, such as "its store is corrupt".
    package var text: String

    static let corruptStore: MemberProblem = MemberProblem(cause: .store, text: "its store is corrupt")
    static let fullDisk: MemberProblem = MemberProblem(cause: .disk, text: "its disk is nearly full")
}
