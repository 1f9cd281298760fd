import NodeSettings
import NodeSupport
import Rollouts
import SansIO
import TLS

/// What an edge posts to each cell that it dials, after a change and on request.
struct EdgeReport: JSONRecord, Equatable, Sendable {
    struct Response: JSONRecord, Equatable {
        /// The digests of the cell's ``RevocationSet``.
        var revocations: [String]
        /// Whether an ``EnrollmentRequest`` would bring the edge something new.
        var hasCredentials: Bool
        /// True while several machines dial the cell as this edge.
        var isCloned: Bool?
        /// True while an operator waits for the edge's diagnosis; see ``EdgeExaminations``.
        var wantsDiagnosis: Bool?
        var fleet: FleetOffer?
        /// The digest of the successions that the cell passes on, if it has any.
        var successions: String?
        /// Those of ``EdgeReport/unknownAccounts`` that the cell does not know either; nil if it cannot tell.
        var unhostedAccounts: [String]?
    }

    var version: String = Release.version
    /// The events that wait on the edge for other cells.
    var backlog: Int
    /// When its certificate expires, in milliseconds since 1970.
    var expires: Int64
    /// The fingerprint of its certificate.
    var certificate: String
    /// The ``digest(of:lists:)`` of its CA, roots and list files.
    var trust: String
    /// Its `uplink.retentionHours`.
    var retentionHours: Int?
    /// Nil from an earlier release, which sends no diagnosis either.
    var health: EdgeHealth?
    var fleet: FleetStatus?
    /// Nil from an earlier release.
    var keptLetters: Int?
    /// Accounts of its targets whose cells it has never heard of; nil without any.
    var unknownAccounts: [String]?

    static let path: String = "/peer/v1/edge-report"
    static let maximumBytes: Int = 4_096
    static let maximumAccounts: Int = 12

    var isPlausible: Bool {
        version.utf8.count <= 64 && backlog >= 0 && keptLetters ?? 0 >= 0 && (0..<1 << 48).contains(expires)
    }

    /// The ``trust`` of an edge.
    static func trust(of certificates: CertificateStore) -> String {
        digest(of: certificates.ownChain.dropFirst() + certificates.authorities, lists: certificates.ownRevocationLists)
    }

    static func digest(of authorities: [X509Certificate], lists: [RevocationList]) -> String {
        let parts =
            authorities.map(\.fingerprint)
            + lists.map { "\($0.id) \($0.number) \($0.thisUpdate.seconds) \($0.pem.utf8.count)" }
        return String(JoinToken.digest(Set(parts).sorted().joined()).prefix(32))
    }
}
