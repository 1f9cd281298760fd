import SansIO

/// The validity period of a certificate or a revocation list.
public struct CertificateValidity: Sendable, Hashable {
    /// What it is.
    public enum Kind: String, Sendable, Hashable, CaseIterable {
        /// This node's own certificate.
        case own
        /// A certificate between this node's own and its authority.
        case intermediate
        /// An authority that this node trusts.
        case authority
        /// A revocation list.
        case revocationList = "revocation_list"
    }

    /// What it is.
    public var kind: Kind
    /// The subject, or a revocation list's issuer, in RFC 2253 form.
    public var name: String
    /// The start of the validity, or when the list was made.
    public var notBefore: Timestamp
    /// The end of the validity, or when the next list is due.
    public var notAfter: Timestamp

    /// Creates a value.
    public init(kind: Kind, name: String, notBefore: Timestamp, notAfter: Timestamp) {
        self.kind = kind
        self.name = name
        self.notBefore = notBefore
        self.notAfter = notAfter
    }
}

/// The stage of a certificate's or a revocation list's validity.
public enum ExpiryStage: Int, Sendable, Hashable, Comparable, CaseIterable {
    /// In the first half of its life: nothing to do. For a list: its next update is not due yet.
    case fresh
    /// In the second half: time to renew. Does not apply to lists.
    case halfLife
    /// In the last tenth. For a list: its next update is overdue.
    case nearExpiry
    /// Expired. For a list: overdue by more than the policy allows.
    case expired

    /// Orders by time.
    public static func < (left: ExpiryStage, right: ExpiryStage) -> Bool { left.rawValue < right.rawValue }

    init(_ item: CertificateValidity, maximumStaleness: Duration, now: Timestamp) {
        if item.kind == .revocationList {
            self =
                now > item.notAfter + maximumStaleness ? .expired : now > item.notAfter ? .nearExpiry : .fresh
            return
        }
        let life = item.notAfter - item.notBefore
        if now > item.notAfter {
            self = .expired
        } else if now + life / 10 > item.notAfter {
            self = .nearExpiry
        } else if now > item.notBefore + life / 2 {
            self = .halfLife
        } else {
            self = .fresh
        }
    }
}

/// Reports each certificate and revocation list once for each later stage that it enters.
struct ExpiryMonitor {
    private var reported: [CertificateValidity: ExpiryStage] = [:]

    /// Returns the items that have entered a later stage since the last call, in the order given. Forgets items that are no
    /// longer given.
    mutating func check(
        _ items: [CertificateValidity],
        maximumStaleness: Duration,
        now: Timestamp
    ) -> [(item: CertificateValidity, stage: ExpiryStage)] {
        var found: [(item: CertificateValidity, stage: ExpiryStage)] = []
        var next: [CertificateValidity: ExpiryStage] = [:]
        for item in items where next[item] == nil {
            let stage = ExpiryStage(item, maximumStaleness: maximumStaleness, now: now)
            let before = reported[item] ?? .fresh
            if stage > before { found.append((item, stage)) }
            // Never goes back, so that a clock that is set back causes no second report.
            next[item] = max(stage, before)
        }
        reported = next
        return found
    }
}
