import NodeSettings
import NodeSupport
import Rollouts
import SansIO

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
        /// The digest of the guardrails and organizations that the edge should have, if any concern it.
        var guardrails: String?
        /// The digest of the edge's encrypted labels, if the cell has any.
        var labels: String?
    }

    var version: String = Release.version
    /// The events that wait on the edge for other cells.
    var backlog: Int
    /// When its certificate expires, in milliseconds since 1970.
    var expires: Int64
    /// The fingerprint of its certificate.
    var certificate: String
    /// The digest of its CA, roots and list files; see `Signer.trust(in:)`.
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
    /// For the cell that has enrolled it: the digest of its guardrails and organizations, if it has any.
    var guardrails: String?

    static let path: String = "/peer/v1/edge-report"
    static let maximumBytes: Int = 4_096
    static let maximumAccounts: Int = 12

    var isPlausible: Bool {
        version.utf8.count <= 64 && backlog >= 0 && keptLetters ?? 0 >= 0 && (0..<1 << 48).contains(expires)
    }

    var claims: EdgeClaims {
        EdgeClaims(certificate: certificate, trust: trust, guardrails: guardrails, retentionHours: retentionHours)
    }

    /// What the cell keeps of it.
    func contact(at time: Timestamp) -> EdgeContact {
        var contact: EdgeContact = EdgeContact(
            time: time.milliseconds,
            version: version,
            backlog: backlog,
            expires: expires,
            health: health
        )
        contact.fleet = fleet.flatMap { EdgeContact.Fleet(json: RecordCoding.encode($0)) }
        contact.keptLetters = keptLetters
        return contact
    }
}
