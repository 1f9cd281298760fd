import SansIO

/// What a ``CertificateStore`` reports for the log.
public enum CertificateEvent: Sendable, Hashable, CustomStringConvertible {
    /// Changed files are in use. The text describes the certificate that this node now presents.
    case reloaded(String)
    /// Changed files are not usable. The former ones stay in use.
    case reloadFailed(TLSError)
    /// A certificate or a revocation list has entered a later stage of its validity.
    case aged(CertificateValidity, ExpiryStage)
    /// This node's own certificate does not verify with its own authorities, so other nodes will probably refuse it.
    case ownCertificateRefused(TLSError)
    /// Handshakes failed, or open connections were ended, since the last check: how many, and the last error. There is one
    /// event for each kind of error.
    case peersRefused(count: Int, example: TLSError)
    /// Other nodes refused connections of this node since the last check, probably because of its certificate: how many, and
    /// the last error. Connections that were made with a former certificate continue.
    case refusedByPeers(count: Int, example: TLSError)

    /// How urgent an event is.
    public enum Severity: Sendable, Hashable {
        /// Nothing to do.
        case info
        /// An operator should look at it in working hours.
        case warning
        /// Something fails now or will soon.
        case error
    }

    /// How urgent it is.
    public var severity: Severity {
        switch self {
        case .reloaded: .info
        case .reloadFailed: .warning
        case .aged(_, let stage): stage >= .nearExpiry ? .error : .warning
        case .ownCertificateRefused, .refusedByPeers: .error
        case .peersRefused: .warning
        }
    }

    /// The event in words.
    public var description: String {
        switch self {
        case .reloaded(let text):
            return "certificates reloaded: \(text)"
        case .reloadFailed(let error):
            return "certificates not reloaded, the former ones stay in use: \(error)"
        case .aged(let item, let stage):
            return Self.describe(item, stage)
        case .ownCertificateRefused(let error):
            return "this node's own certificate does not verify: \(error.reason)"
        case .peersRefused(let count, let example):
            return "\(count) connections refused (\(example.code.rawValue)), the last one for: \(example)"
        case .refusedByPeers(let count, let example):
            let words = "others refused \(count) connections of this node, most likely for its certificate"
            return words + ", the last one with: \(example)"
        }
    }

    private static func describe(_ item: CertificateValidity, _ stage: ExpiryStage) -> String {
        let time = item.notAfter.httpDate
        if item.kind == .revocationList {
            let state = stage == .expired ? "is too old to rely on" : "is overdue"
            return "the revocation list of \(item.name) \(state): its next update was due at \(time)"
        }
        let what =
            switch item.kind {
            case .own: "this node's certificate"
            case .intermediate: "the intermediate certificate"
            case .authority, .revocationList: "the authority"
            }
        let state =
            switch stage {
            case .fresh: "is fresh"
            case .halfLife: "is past half of its life"
            case .nearExpiry: "is about to expire"
            case .expired: "has expired"
            }
        return "\(what) \(item.name) \(state): valid until \(time)"
    }
}

/// The state of a ``CertificateStore``, for metrics.
public struct CertificateStatus: Sendable, Hashable {
    /// Own certificates, authorities and revocation lists, in this order, without duplicates.
    public var validities: [CertificateValidity] = []
    /// How often changed files were taken into use.
    public var reloads: UInt64 = 0
    /// How often changed files were not usable.
    public var reloadFailures: UInt64 = 0
    /// True while the files are not usable and the former ones stay in use.
    public var usesFormerFiles = false
    /// When the files in use were loaded.
    public var loadedAt = Timestamp.zero
    /// The counters of all contexts.
    public var counters = TLSCounters()
    /// Nil unless the node renews these files by itself.
    package var renewal: CertificateRenewalStatus?

    /// An empty status.
    public init() {}
}

/// How the automatic renewal of a node's certificates is going.
package struct CertificateRenewalStatus: Sendable, Hashable {
    /// How often the node has got a new certificate from its issuer, or has reissued one itself.
    package var renewals: UInt64 = 0
    /// Why the node cannot renew; nil if it can, or has been failing only for a moment.
    package var problem: String?

    package init() {}
}
