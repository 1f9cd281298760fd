import Backups
import SansIO
import Simulation

/// Shows every certificate that was ever issued for a revoked key, or by a replaced CA, to every leader.
final class RevocationChecker {
    private struct Suspect {
        let chain: [Certificate]
        /// The index of its revocation.
        let revocation: Int
        /// Whether it was issued after that.
        let isLater: Bool
    }

    /// What a leader has been shown without accepting any of it.
    private struct Trial {
        weak var trust: ModelTrustStore?
        let reloads: UInt64
        let suspects: Int
    }

    /// How often a certificate that had not expired was refused.
    private(set) var refusals: Int = 0

    private let installation: Installation
    private let ledger: Ledger
    private var suspects: [Suspect] = []
    private var seenCertificates: Int = 0
    private var seenRevocations: Int = 0
    private var trials: [String: Trial] = [:]

    init(_ installation: Installation, _ ledger: Ledger) {
        self.installation = installation
        self.ledger = ledger
    }

    private func gather() {
        let issued: [Certificate] = installation.certificates.issued
        let now: Timestamp = installation.world.now
        let first: Int = seenRevocations == ledger.revocations.count ? seenCertificates : 0
        for place in first..<issued.count where issued[place].notAfter > now && issued[place].identity.uris.count == 1 {
            let leaf: Certificate = issued[place]
            let issuer: String = leaf.issue.issuerKey
            for index in (place < seenCertificates ? seenRevocations : 0)..<ledger.revocations.count {
                let key: String = ledger.revocations[index].key
                guard key == leaf.keyID || key == issuer else { continue }
                suspects.append(
                    Suspect(
                        chain: [leaf] + issued.filter { $0.keyID == issuer },
                        revocation: index,
                        isLater: place >= ledger.revocations[index].certificates
                    )
                )
            }
        }
        seenCertificates = issued.count
        seenRevocations = ledger.revocations.count
    }

    /// `isSettling` includes the revocations that are still being spread.
    func check(isSettling: Bool) -> Breach? {
        gather()
        for site in installation.present {
            guard let judge = site.serving?.process else { continue }
            let last: Trial? = trials[site.name]
            let passed: Int =
                last?.trust === judge.trust && last?.reloads == judge.trust.reloads ? last?.suspects ?? 0 : 0
            var isComplete: Bool = true
            for suspect in suspects[passed...] where suspect.chain[0].notAfter > installation.world.now {
                let revocation: Ledger.Revocation = ledger.revocations[suspect.revocation]
                guard isSettling || revocation.isSpread && ledger.forgetful != site.name else {
                    isComplete = false
                    continue
                }
                guard !accepts(suspect, revocation, judge) else {
                    let when: String = revocation.isSpread ? " again" : ""
                    return Breach(.revoked, "\(judge.host.name) accepts a certificate of \(revocation.owner)\(when)")
                }
                refusals += 1
            }
            guard isComplete else { continue }
            trials[site.name] = Trial(trust: judge.trust, reloads: judge.trust.reloads, suspects: suspects.count)
        }
        return nil
    }

    private func accepts(_ suspect: Suspect, _ revocation: Ledger.Revocation, _ judge: MemberProcess) -> Bool {
        // A replaced site of the issuing cell has the node CA. Only the other cells refuse what it issues, by its incarnation.
        if suspect.isLater, revocation.incarnation != nil, revocation.hasAuthority, judge.issuer != nil { return false }
        // A wrong clock must not pass for a revocation.
        let time: Timestamp = max(installation.world.now, suspect.chain[0].notBefore)
        do { try judge.trust.verify(suspect.chain, now: time) } catch { return false }
        return revocation.incarnation.map { !judge.trust.isSuperseded(suspect.chain[0], stating: $0) } ?? true
    }
}
