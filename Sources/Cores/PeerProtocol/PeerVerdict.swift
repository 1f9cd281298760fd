/// The answer of a receiving node for one event.
public enum PeerVerdict: Sendable, Equatable {
    /// The event is stored durably, or no rule matches it.
    case accepted
    /// The event was accepted before, within the duplicate window of the receiver.
    case duplicate
    /// The policy of the bus refuses the event. The text names the principal and the missing permission.
    case denied(String)
    /// The receiver hosts the account, but it has no such bus.
    case unknownBus
    /// The receiver does not host the account, or not any more.
    case notHosted
    /// The certificate of the sending node does not cover the source account.
    case notCovered(String)
    /// The receiver has no room now; the sender should retry after this time. The text names the quota that is reached, and is
    /// empty if there is another reason. Releases before this text send none and skip it.
    case throttled(retryAfter: Duration, reason: String = "")
    /// The event was on the bus before, or has made too many hops.
    case loop(String)
    /// The entry cannot be read or is not an event; a retry does not help.
    case malformed(String)
    /// The event exceeds the size limit of the receiver.
    case tooLarge(String)
    /// The receiver failed. As far as it knows, no part of the event was stored.
    case failed(String)
    /// The receiver has hosted the account only for a short time, and the bus does not exist yet, or has no policy or no
    /// rule yet; the sender should retry after this time.
    case busPending(retryAfter: Duration)
    /// A verdict of a queue or a function, with its reason.
    case target(TargetVerdict, String)

    /// The name of the verdict, the same for all verdicts of one kind.
    public var kind: String {
        switch self {
        case .accepted: "accepted"
        case .duplicate: "duplicate"
        case .denied: "denied"
        case .unknownBus: "unknownBus"
        case .notHosted: "notHosted"
        case .notCovered: "notCovered"
        case .throttled: "throttled"
        case .loop: "loop"
        case .malformed: "malformed"
        case .tooLarge: "tooLarge"
        case .failed: "failed"
        case .busPending: "busPending"
        case .target(let verdict, _): verdict.name
        }
    }

    /// Whether the sender may remove the event, because the receiver has it.
    public var isTaken: Bool { self == .accepted || self == .duplicate }

    /// How long the sender should wait.
    var retryAfter: Duration {
        switch self {
        case .throttled(let delay, _), .busPending(let delay): delay
        default: .zero
        }
    }

    var code: UInt8 {
        switch self {
        case .accepted: 1
        case .duplicate: 2
        case .denied: 3
        case .unknownBus: 4
        case .notHosted: 5
        case .notCovered: 6
        case .throttled: 7
        case .loop: 8
        case .malformed: 9
        case .tooLarge: 10
        case .failed: 11
        case .busPending: 12
        case .target(let verdict, _): verdict.rawValue
        }
    }

    /// The text for a person; empty for verdicts without one.
    public var reason: String {
        switch self {
        case .denied(let text), .notCovered(let text), .loop(let text), .malformed(let text), .tooLarge(let text),
            .failed(let text), .throttled(_, let text), .target(_, let text):
            text
        case .accepted, .duplicate, .unknownBus, .notHosted, .busPending: ""
        }
    }

    /// Decodes a verdict. An unknown one, which a later release may have added, counts as a failure that can be
    /// retried.
    init(code: UInt8, milliseconds: UInt32, reason: String) {
        switch code {
        case 1: self = .accepted
        case 2: self = .duplicate
        case 3: self = .denied(reason)
        case 4: self = .unknownBus
        case 5: self = .notHosted
        case 6: self = .notCovered(reason)
        case 7: self = .throttled(retryAfter: .milliseconds(Int64(milliseconds)), reason: Self.quotaText(reason))
        case 8: self = .loop(reason)
        case 9: self = .malformed(reason)
        case 10: self = .tooLarge(reason)
        case 11: self = .failed(reason)
        case 12: self = .busPending(retryAfter: .milliseconds(Int64(milliseconds)))
        default:
            self =
                TargetVerdict(rawValue: code).map { .target($0, reason) }
                ?? .failed("verdict \(code), which this release does not know: \(reason)")
        }
    }

    /// The text about a quota, if it is one: a short line of printable ASCII. Callers get it in place of the general text, so
    /// anything else is left out.
    private static func quotaText(_ text: String) -> String {
        text.utf8.count <= 256 && text.utf8.allSatisfy { $0 >= 0x20 && $0 < 0x7F } ? text : ""
    }
}
