import SansIO

/// The course of one recovery, planned switch or rehearsal: which steps it takes, which identity the node gets, and who is revoked.
///
/// It does no I/O. Its user performs ``next``, reports the outcome, and stores the value after each step to resume with it later.
package struct Recovery: JSONRecord, Equatable, Sendable {
    package enum Purpose: String, Codable, Sendable {
        /// The original is gone, or is given up.
        case disaster
        /// The original hands over all that it has acknowledged.
        case plannedSwitch
        /// It changes nothing outside of its own directory.
        case rehearsal
    }

    /// Where the node's certificate for peers comes from.
    package enum Issuer: String, Codable, Sendable {
        /// It has none, or an outside CA.
        case outside
        /// The node CA is among its own files.
        case own
        /// Another cell's node CA.
        case nodeAuthority
        case edgeAuthority
    }

    /// What the escrow says, or else the kit's own files.
    package struct Subject: Codable, Equatable, Sendable {
        package let cell: String
        /// The node whose files and certificate these are.
        package let node: String
        package let issuer: Issuer
        /// Whether the kit has a recovery credential. Those of version 0.3.0 have none.
        package let hasCredential: Bool
        /// Whether an issuer is known to have registered it.
        package let isRegistered: Bool
        package let isCertificateExpired: Bool

        package init(
            cell: String,
            node: String,
            issuer: Issuer,
            hasCredential: Bool,
            isRegistered: Bool,
            isCertificateExpired: Bool
        ) {
            self.cell = cell
            self.node = node
            self.issuer = issuer
            self.hasCredential = hasCredential
            self.isRegistered = isRegistered
            self.isCertificateExpired = isCertificateExpired
        }
    }

    package enum Step: String, Codable, Sendable {
        /// Write the files, for this machine and without the other members.
        case install
        case restore
        /// Give the node the name ``Recovery/freshName``, new keys, and certificates from its own node CA.
        case issue
        /// The same with the recovery credential. Nothing is written unless the issuer agrees.
        case enroll
        /// The same with a CA that only this node trusts.
        case standIn
        /// Fail unless the node will serve.
        case check
        /// Ask the original to stop, and restore its last changes.
        case stopOriginal
        /// Supersede the original; in a rehearsal, only renew the store.
        case promote
        /// Start the node; in a rehearsal, in isolation.
        case serve
    }

    package enum Outcome: Equatable, Sendable {
        case done
        /// Of ``Step/enroll``.
        case issuerAway(String)
        case issuerRefused(String)
    }

    /// When it began, in milliseconds since 1970.
    package let time: Int64
    package let purpose: Purpose
    package let subject: Subject
    /// The name that the node gets with a new identity.
    package let freshName: String
    /// The ID of the incarnation, which a planned switch announces. It is never zero.
    package private(set) var incarnationID: UInt64
    /// Whether the node has a new identity, or a stand-in for one.
    package private(set) var isRenamed: Bool = false
    /// What the operator should know.
    package private(set) var warnings: [String] = []
    /// The number of ``steps`` that are done.
    private var position: Int = 0

    private static let longestName: Int = 64

    /// `random` is any random number. `name` is the fresh name of another cell on the same machine, which this cell has never used.
    package init(_ purpose: Purpose, of subject: Subject, now: Timestamp, random: UInt64, name: String? = nil) {
        self.purpose = purpose
        self.subject = subject
        time = now.milliseconds
        incarnationID = max(random, 1)
        // The backup may be older than members and revocations that peers know, so no counter would be safe.
        let suffix: String = "-" + String(Hexadecimal.text(random).suffix(6))
        let isRenamable: Bool = subject.issuer == .own || subject.issuer == .nodeAuthority && subject.hasCredential
        let own: String = String(subject.cell.prefix(Self.longestName - suffix.count)) + suffix
        freshName = isRenamable ? name ?? own : subject.node
    }

    /// The name under which the node serves.
    package var node: String { isRenamed ? freshName : subject.node }

    /// Whether the node revokes all other nodes of its cell once it serves. An edge's issuer revokes its former key by itself.
    package var hasLostNodes: Bool {
        purpose != .rehearsal && (subject.issuer == .own || subject.issuer == .nodeAuthority)
    }

    /// What no backup or peer can do for the operator. `time` is that of the latest state in the backup.
    package func leftToOperator(since time: String) -> [String] {
        guard purpose == .disaster else { return [] }
        let own: String =
            "`busbar kit replace`, `busbar rotate`, `busbar tenant suspend`, changes with `busbar network` and deletions of keys"
        guard subject.issuer == .own else { return ["repeat \(own) from after \(time)"] }
        return [
            "repeat \(own) from after \(time). Also repeat `busbar edge revoke`, `busbar cell revoke` and `busbar cell retire`: "
                + "they come back by themselves only from a cell or edge that has heard of them",
            "the lost machines have the keys of the CAs, with which anybody can get past a revocation. If one may be in other "
                + "hands, run `busbar rotate node-ca` and `busbar rotate edge-ca`, and rotate the other secrets "
                + "(docs/operations/disaster-recovery.md)",
        ]
    }

    /// Nil when it is complete.
    package var next: Step? { steps.dropFirst(max(position, 0)).first }

    /// Whether only the promotion and the start are left.
    package var isPrepared: Bool { [.promote, .serve, nil].contains(next) }

    /// No step that affects the original comes before a check.
    package var steps: [Step] {
        let stop: [Step] = purpose == .plannedSwitch ? [.stopOriginal] : []
        let middle: [Step]
        switch subject.issuer {
        case .outside: middle = [.check] + stop
        case .own: middle = [.issue, .check] + stop
        case .nodeAuthority where purpose == .rehearsal, .edgeAuthority where purpose == .rehearsal:
            // Only a registered credential makes up for the backup's certificate.
            middle = (subject.isRegistered && subject.isCertificateExpired ? [] : [.check]) + [.standIn, .check]
        case .nodeAuthority, .edgeAuthority: middle = (subject.hasCredential ? [.enroll] : []) + [.check] + stop
        }
        return [.install, .restore] + middle + [.promote, .serve]
    }

    /// Takes the outcome of ``next``.
    package mutating func finish(_ outcome: Outcome) throws(RecoveryFailure) {
        guard let step: Step = next else { preconditionFailure("a complete recovery has no step to finish") }
        assert(purpose != .rehearsal || step != .enroll && step != .stopOriginal, "a rehearsal asks nobody")
        switch outcome {
        case .done: if [.issue, .enroll, .standIn].contains(step) { isRenamed = true }
        case .issuerRefused(let reason) where subject.isRegistered:
            throw RecoveryFailure("the issuing cell refuses the kit's credential: \(reason)")
        // A refusal says nothing about a credential that was never registered. The certificate counts for itself then.
        case .issuerRefused(let reason), .issuerAway(let reason):
            warnings.append(
                "the node keeps the name and certificate of \(subject.node), because it cannot enroll: \(reason). "
                    + "If that key was revoked after the backup, the doctor will say so, and the node must join again"
            )
        }
        if step == .standIn, subject.isCertificateExpired {
            warnings.append("the certificate of \(subject.node) has expired, so a recovery needs the issuing cell")
        }
        position += 1
        // A step that has given the node its identity is not repeated.
        if isRenamed, next == .issue || next == .enroll { position += 1 }
    }

    /// Prepares another run after an interruption. `isCommitted` says whether the promotion has changed the store.
    ///
    /// Until then, the backup may have advanced, the issuer may have returned, and the original has resumed.
    package mutating func resume(isCommitted: Bool, random: UInt64) {
        guard !isCommitted, let restore: Int = steps.firstIndex(of: .restore) else { return }
        position = min(position, restore)
        incarnationID = max(random, 1)
        warnings = []
    }
}
