import EventModel
import SansIO

/// Everything that is known about one core member. Slot 0 is this node.
struct MemberRecord: Sendable {
    /// A probe that is under way.
    struct Probe: Sendable {
        var nonce: UInt64
        /// How many other nodes were asked to probe too, and how many of them reported that they got no answer either.
        var asked = 0
        var nacks = 0
        /// The state that another node reported for the target, if it is worse than the state in this view. The ping
        /// tells the target.
        var reported: Member.State?
        /// True if the probe was made before this member's turn.
        var isExtra = false
    }

    /// A suspicion that is neither refuted nor confirmed.
    struct Suspicion: Sendable {
        struct Signer: Sendable {
            var node: NodeKey
            var bytes: [UInt8]
            var isVerdict: Bool
        }

        var serial: UInt64
        var startedAt: Int64
        /// The number of present nodes when the suspicion began. It stays fixed: in a growing cluster, the deadline
        /// would otherwise move past its timer.
        var nodes: Int
        var signers: [Signer] = []
        /// Set when the subject is asked for the last time: it is not declared dead before then.
        var decidesAt: Int64?

        var doubts: Int { signers.count { !$0.isVerdict } }
        var verdicts: Int { signers.count { $0.isVerdict } }
    }

    /// A renewed certificate that may still sign datagrams for a while.
    struct Previous: Sendable {
        var fingerprint: CertificateFingerprint
        var until: Int64
    }

    /// The difference between the view sum of this member and that of this node.
    struct Difference: Sendable {
        var value: UInt64
        var since: Int64
    }

    var claim: NodeClaim
    /// The claim with the signature of its subject.
    var signed: [UInt8]
    var facts: CertificateFacts
    var state: Member.State
    var since: Int64
    var sinceWall: Timestamp
    /// What this member adds to the view sum; 0 if it is not present.
    var share: UInt64 = 0
    /// Which of the claimed accounts count.
    var hosting = HostedAccounts()
    var previous: Previous?
    /// Certificates of this name that endorsed their successors, with verified signatures; the last few.
    var supersedes: [CertificateFingerprint] = []
    /// Whether a former certificate was accepted although this node never saw it in use as the current one.
    var hasLearnedFormer = false
    var window = ReplayWindow()
    var suspicion: Suspicion?
    var probe: Probe?
    var difference: Difference?
    /// How far its clock is ahead of this node's, and the time in its last ping, which the answer repeats.
    var clock: ClockSample?
    var clockQuestion: Int64?
    /// On an edge: the nodes that report this member as dead, the edge itself included.
    var doubters: [NodeKey] = []
    var isActive = false
    var isDeparted = false
    var isQueuedForProbe = false
    /// True if its certificate replaced one that did not endorse it.
    var isProvisional = false
    /// The last refused claim to this name under another certificate. It is considered again when this member is dead.
    var contender: [UInt8]?

    var changes = Allowance()
    var suspicions = Allowance()
    var attachments = Allowance()
    var refutationsCaused = Allowance()
    /// Pings that datagrams of this member cause while it is considered dead or has left.
    var returns = Allowance()
    /// Its requests for certificate chains.
    var chainRequests = Allowance()
    /// Times that its own claim was sent back because a datagram in its name had an earlier epoch.
    var echoes = Allowance()
    /// Certificates that were requested because this member passed on claims.
    var certificates = Allowance()
    var alarms = Allowance()
    var forgeries = Allowance()
    var syncs = Allowance()
    /// Its verified datagrams, and datagrams in its name from its own address with a wrong signature.
    var datagrams = Allowance()
    var wrongSignatures = Allowance()
    var mutedUntil = Int64.min

    /// Takes over the allowances that the same node had used up before it was an edge for a while.
    mutating func resume(_ former: MemberRecord) {
        window = former.window
        changes = former.changes
        suspicions = former.suspicions
        attachments = former.attachments
        refutationsCaused = former.refutationsCaused
        returns = former.returns
        chainRequests = former.chainRequests
        echoes = former.echoes
        certificates = former.certificates
        alarms = former.alarms
        forgeries = former.forgeries
        syncs = former.syncs
        datagrams = former.datagrams
        wrongSignatures = former.wrongSignatures
        mutedUntil = former.mutedUntil
    }

    var key: NodeKey { claim.node }
    var identity: NodeIdentity { claim.identity }
    var isPresent: Bool { state == .alive || state == .suspect }

    /// The member as observers see it.
    var member: Member {
        var description = claim.description
        description.accounts = hosting.accounts
        return Member(
            identity: claim.identity,
            key: claim.node,
            state: state,
            incarnation: claim.incarnation,
            certificate: facts.fingerprint,
            notAfter: facts.notAfter,
            description: description,
            since: sinceWall
        )
    }
}
