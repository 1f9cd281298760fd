import SansIO

/// The known edges. Edges are not probed; their sponsors state that they are present.
struct EdgeTable: Sendable {
    /// A sponsor's newest statement about an edge.
    struct Attachment: Sendable {
        var sponsor: NodeKey
        var number: UInt64
        /// The edge's certificate to which the statement refers.
        var certificate: CertificateFingerprint
        /// The sponsor's certificate that signed the statement.
        var signer: CertificateFingerprint
        var isAttached: Bool
        var signed: [UInt8]
        /// How often the sponsor may still change its statement about this edge.
        var changes = Allowance()
    }

    /// A refused claim to an edge's name. Its certificate is kept with it.
    struct Contender: Sendable {
        var claim: [UInt8]
        var incarnation: UInt64
        var certificate: CertificateFingerprint
    }

    /// One edge.
    struct Edge: Sendable {
        var claim: NodeClaim
        var signed: [UInt8]
        var facts: CertificateFacts
        var isEntitled = true
        /// In the order in which they were received; only of sponsors that the edge names.
        var attachments: [Attachment] = []
        /// The last statements of sponsors of earlier claims that do not count for the current claim; one for each
        /// sponsor, and only the last few. Other nodes may have missed several claims and still know an earlier one:
        /// they must learn that its sponsors no longer hold an uplink.
        fileprivate(set) var formerAttachments: [Attachment] = []
        var changes = Allowance()
        /// True if its certificate replaced one that did not endorse it.
        var isProvisional = false
        /// Certificates of this name that endorsed their successors, with verified signatures; the last few.
        fileprivate(set) var supersedes: [CertificateFingerprint] = []
        /// The last refused claim to this name under another certificate. It is considered again when this edge is
        /// absent.
        fileprivate(set) var contender: Contender?
        /// When the last present sponsor stopped holding an uplink; nil while one holds one.
        fileprivate(set) var absentSince: Int64?
        /// What this edge adds to the sum.
        fileprivate var share: UInt64 = 0

        /// Which of the claimed accounts count.
        var hosting = HostedAccounts()

        /// A number that stands for everything known about the edge: its claim, and the last statement of each sponsor.
        /// Two sponsors may make a statement at the same time, so the numbers of the statements alone would not show
        /// which one was received.
        var knownNumber: UInt64 {
            attachments.reduce(claim.incarnation) { sum, attachment in
                var mixer = SeededGenerator(seed: attachment.sponsor.digest.low ^ attachment.number &* 0x9E37_79B9)
                return sum &+ mixer.next() >> 2
            }
        }
    }

    private(set) var all: [Edge] = []
    private var index: [NodeKey: Int] = [:]
    private var certificates: [CertificateFingerprint: NodeKey] = [:]
    /// Edges that were members before, with their last state as members.
    private var formers: [NodeKey: MemberRecord] = [:]
    /// The sum of the present edges. Tables with the same open uplinks have equal sums, whatever else they contain.
    private(set) var sum: UInt64 = 0
    /// Edges by the time when they became absent. Edges that are present again are skipped.
    private var absences: [(edge: NodeKey, since: Int64)] = []
    private var firstAbsence = 0

    /// Sponsors' statements about edges whose claims are not known yet. Both are sent together, but a claim may have to
    /// wait for its certificate. If there are too many, the oldest statement of the sponsor with the most is removed.
    private var early: [(edge: NodeKey, sponsor: NodeKey, signed: [UInt8])] = []
    private static let earlyLimit = 256

    var count: Int { all.count }

    func hasEarly(_ edge: NodeKey, _ signed: [UInt8]) -> Bool {
        early.contains { $0.edge == edge && $0.signed == signed }
    }

    mutating func keepEarly(_ edge: NodeKey, sponsor: NodeKey, _ signed: [UInt8]) {
        early.append((edge, sponsor, signed))
        guard early.count > Self.earlyLimit else { return }
        var counts: [NodeKey: Int] = [:]
        for statement in early { counts[statement.sponsor, default: 0] += 1 }
        let most = counts.values.max()
        if let oldest = early.firstIndex(where: { counts[$0.sponsor] == most }) { early.remove(at: oldest) }
    }

    mutating func takeEarly(_ edge: NodeKey) -> [[UInt8]] {
        guard early.contains(where: { $0.edge == edge }) else { return [] }
        let statements = early.filter { $0.edge == edge }.map(\.signed)
        early.removeAll { $0.edge == edge }
        return statements
    }

    func place(_ key: NodeKey) -> Int? { index[key] }

    func uses(_ fingerprint: CertificateFingerprint) -> Bool { certificates[fingerprint] != nil }

    func knows(_ key: NodeKey, incarnation: UInt64, certificate: CertificateFingerprint) -> Bool {
        guard let place = index[key], all[place].claim.incarnation >= incarnation else { return false }
        return all[place].isEntitled || all[place].facts.fingerprint == certificate
    }

    mutating func remember(_ former: MemberRecord) { formers[former.key] = former }

    mutating func takeFormer(_ key: NodeKey) -> MemberRecord? { formers.removeValue(forKey: key) }

    /// Restores what an edge had when it was a member.
    mutating func resume(_ place: Int) {
        guard let former = formers[all[place].claim.node] else { return }
        all[place].changes = former.changes
        all[place].isProvisional = former.isProvisional
        all[place].supersedes = former.supersedes
    }

    mutating func setHosting(_ place: Int, _ hosting: HostedAccounts) { all[place].hosting = hosting }

    mutating func setContender(_ place: Int, _ contender: Contender) {
        all[place].contender = contender
        certificates[contender.certificate] = all[place].claim.node
    }

    /// Removes and returns the refused claim to an edge's name. Its certificate may not be used any more.
    mutating func takeContender(_ place: Int) -> Contender? {
        guard let contender = all[place].contender else { return nil }
        all[place].contender = nil
        if all[place].facts.fingerprint != contender.certificate { certificates[contender.certificate] = nil }
        return contender
    }

    mutating func setProvisional(_ place: Int, _ isProvisional: Bool, supersedes: [CertificateFingerprint]) {
        all[place].isProvisional = isProvisional
        all[place].supersedes = supersedes
    }

    /// Applies an edge's claim that is newer than the known one; the caller has made sure that there is room. Returns
    /// the position of the edge, and the certificate that it does not use any more.
    mutating func take(
        _ claim: NodeClaim,
        _ signed: [UInt8],
        _ facts: CertificateFacts
    ) -> (place: Int, unused: CertificateFingerprint?) {
        guard let place = index[claim.node] else {
            all.append(Edge(claim: claim, signed: signed, facts: facts))
            index[claim.node] = all.count - 1
            certificates[facts.fingerprint] = claim.node
            return (all.count - 1, nil)
        }
        let previous = all[place].facts.fingerprint
        all[place].claim = claim
        all[place].signed = signed
        all[place].facts = facts
        all[place].isEntitled = true
        let isNamed = claim.description.sponsors.contains
        // After a renewal, statements for the previous certificate still count. If another process has taken over the
        // name, they do not.
        let isFollowed = previous == facts.fingerprint || all[place].supersedes.contains(previous)
        let entitled = all[place].supersedes + [facts.fingerprint]
        sortAttachments(
            place,
            keeping: { isNamed($0.sponsor) && (isFollowed || $0.certificate == facts.fingerprint) },
            returning: { isNamed($0.sponsor) && entitled.contains($0.certificate) }
        )
        guard previous != facts.fingerprint else { return (place, nil) }
        certificates[previous] = nil
        certificates[facts.fingerprint] = claim.node
        return (place, previous)
    }

    private static let formerAttachmentLimit = 4

    /// Separates the statements that count for a new claim from those that do not. Each sponsor has only its newest
    /// statement in either group; the statement of a sponsor that is named again counts again.
    private mutating func sortAttachments(
        _ place: Int,
        keeping isKept: (Attachment) -> Bool,
        returning isReturned: (Attachment) -> Bool
    ) {
        let (attachments, former) = (all[place].attachments, all[place].formerAttachments)
        all[place].attachments = attachments.filter(isKept) + former.filter(isReturned)
        all[place].formerAttachments = (former.filter { !isReturned($0) } + attachments.filter { !isKept($0) })
            .suffix(Self.formerAttachmentLimit)
    }

    /// Records which sponsors' statements about an edge count now; an edge without one is absent. Returns whether the
    /// sum has changed.
    mutating func note(_ place: Int, held: [Attachment], now: Int64) -> Bool {
        let claim = all[place].claim
        var share: UInt64 = held.isEmpty ? 0 : mix(claim.node, claim.incarnation)
        for attachment in held {
            share = share &+ mix(attachment.sponsor, attachment.number ^ claim.node.digest.low)
        }
        let isChanged = all[place].share != share
        sum = sum &- all[place].share &+ share
        all[place].share = share
        guard held.isEmpty else {
            all[place].absentSince = nil
            return isChanged
        }
        guard all[place].absentSince == nil else { return isChanged }
        all[place].absentSince = now
        absences.append((claim.node, now))
        if absences.count - firstAbsence > 2 * all.count + 64 { tidyAbsences() }
        return isChanged
    }

    /// The edge that has been absent for the longest time.
    mutating func longestAbsent() -> (place: Int, since: Int64)? {
        while firstAbsence < absences.count {
            let (key, since) = absences[firstAbsence]
            if let place = index[key], all[place].absentSince == since { return (place, since) }
            firstAbsence += 1
        }
        absences.removeAll(keepingCapacity: false)
        firstAbsence = 0
        return nil
    }

    private mutating func tidyAbsences() {
        absences = absences[firstAbsence...].filter { entry in
            index[entry.edge].map { all[$0].absentSince == entry.since } ?? false
        }
        firstAbsence = 0
    }

    /// Forgets an edge; the last edge moves to its position. Returns its certificate, which this table does not use any
    /// more.
    mutating func forget(_ place: Int) -> CertificateFingerprint {
        let edge = all[place]
        sum = sum &- edge.share
        index[edge.claim.node] = nil
        certificates[edge.facts.fingerprint] = nil
        formers[edge.claim.node] = nil
        all.swapAt(place, all.count - 1)
        all.removeLast()
        if place < all.count { index[all[place].claim.node] = place }
        return edge.facts.fingerprint
    }

    /// Whether a sponsor's statement is new. If the edge does not name the sponsor, the statement counts only if the
    /// sponsor made one for an earlier claim: its last statement may arrive after the next claim.
    func isNews(_ place: Int, sponsor: NodeKey, number: UInt64) -> Bool {
        let isNamed = all[place].claim.description.sponsors.contains(sponsor)
        return lastStatement(place, sponsor: sponsor).map { $0.number < number } ?? isNamed
    }

    /// The last statement of a sponsor about an edge, also about an earlier claim.
    func lastStatement(_ place: Int, sponsor: NodeKey) -> Attachment? {
        attachment(place, sponsor: sponsor) ?? all[place].formerAttachments.first { $0.sponsor == sponsor }
    }

    mutating func attach(_ place: Int, _ attachment: Attachment) {
        let isNamed = all[place].claim.description.sponsors.contains(attachment.sponsor)
        if !isNamed, let index = all[place].formerAttachments.firstIndex(where: { $0.sponsor == attachment.sponsor }) {
            all[place].formerAttachments[index] = attachment
            return
        }
        all[place].attachments.removeAll { $0.sponsor == attachment.sponsor }
        all[place].formerAttachments.removeAll { $0.sponsor == attachment.sponsor }
        all[place].attachments.append(attachment)
    }

    /// Removes a sponsor's statements that are not signed with its current certificate. Returns the positions of the
    /// edges concerned.
    mutating func dropStatements(of sponsor: NodeKey, exceptBy certificate: CertificateFingerprint) -> [Int] {
        dropStatements { $0.sponsor == sponsor && $0.signer != certificate }
    }

    /// Removes other sponsors' statements whose numbers are above a limit. Returns the positions of the edges
    /// concerned.
    mutating func dropStatements(above limit: UInt64, exceptOf own: NodeKey) -> [Int] {
        dropStatements { $0.number > limit && $0.sponsor != own }
    }

    private mutating func dropStatements(where isDropped: (Attachment) -> Bool) -> [Int] {
        all.indices.filter { place in
            all[place].formerAttachments.removeAll(where: isDropped)
            guard all[place].attachments.contains(where: isDropped) else { return false }
            all[place].attachments.removeAll(where: isDropped)
            return true
        }
    }

    /// Gives a sponsor's statements above a limit a lower number. Returns the edges concerned.
    mutating func renumber(statementsOf sponsor: NodeKey, above limit: UInt64, as number: UInt64) -> [NodeKey] {
        var renumbered: [NodeKey] = []
        for place in all.indices {
            all[place].formerAttachments.removeAll { $0.sponsor == sponsor && $0.number > limit }
            for index in all[place].attachments.indices {
                let attachment = all[place].attachments[index]
                guard attachment.sponsor == sponsor, attachment.number > limit else { continue }
                all[place].attachments[index].number = number
                renumbered.append(all[place].claim.node)
            }
        }
        return renumbered
    }

    func attachment(_ place: Int, sponsor: NodeKey) -> Attachment? {
        all[place].attachments.first { $0.sponsor == sponsor }
    }

    /// A sponsor's signed statement, as it is passed on to other nodes.
    func signedStatement(_ place: Int, sponsor: NodeKey, number: UInt64) -> [UInt8]? {
        let edge = all[place]
        return (edge.attachments + edge.formerAttachments).first { $0.sponsor == sponsor && $0.number == number }?
            .signed
    }

    mutating func takeChange(_ place: Int, share: Int, now: Int64) {
        _ = all[place].changes.take(capacity: share, perMinute: share, now: now)
    }

    /// Records for each edge, in order, whether its certificate is valid. Returns the positions where this has changed.
    mutating func judge(_ entitled: [Bool]) -> [Int] {
        let changed = all.indices.filter { all[$0].isEntitled != entitled[$0] }
        for place in changed { all[place].isEntitled = entitled[place] }
        return changed
    }

    /// The positions of the edges that name a sponsor.
    func places(sponsoredBy key: NodeKey) -> [Int] {
        all.indices.filter { all[$0].claim.description.sponsors.contains(key) }
    }

    private func mix(_ key: NodeKey, _ number: UInt64) -> UInt64 {
        var mixer = SeededGenerator(seed: key.digest.low ^ number &* 0x9E37_79B9)
        return mixer.next()
    }
}
