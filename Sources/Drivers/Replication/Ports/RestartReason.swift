/// Why a member begins anew.
package enum RestartReason: Sendable, Equatable, CustomStringConvertible {
    /// Another member is active, or none is any more.
    case lostRole
    /// The operator wants another member to be active.
    case handedOver
    /// A lone node becomes a member, or the last member a lone node.
    case changed(String)
    /// The member got a checkpoint.
    case replaced
    /// The member got a checkpoint that it does not need any more.
    case caughtUp
    /// The disk is full.
    case full(String)
    case failed(String)

    package var description: String {
        switch self {
        case .lostRole: "this member is not the leader any more"
        case .handedOver: "another member became the leader"
        case .changed(let text): text
        case .replaced: "this member got a checkpoint"
        case .caughtUp: "this member needs no checkpoint any more"
        case .full(let text): "the disk is full: \(text)"
        case .failed(let text): text
        }
    }

    package var isFailure: Bool {
        switch self {
        case .lostRole, .handedOver, .changed, .replaced, .caughtUp: false
        case .full, .failed: true
        }
    }
}
