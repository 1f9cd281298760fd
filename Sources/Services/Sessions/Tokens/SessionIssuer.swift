import Authorization
import EventModel
import Router
import SansIO
import ServiceKit
import SigV4

/// The temporary credentials of a verified token.
package struct SessionCredentials {
    package let accessKeyID: String
    package let secret: String
    package let token: String
    package let expiresAt: Timestamp
    package let session: RoleSession
    /// How much of the room in a token is used.
    package let percentUsed: Int
    fileprivate let ring: SessionKeys.Ring
}

/// Issues and verifies the sessions of roles. It checks no policy.
package final class SessionIssuer {
    package enum Failure: Error {
        case tooLarge
        case roleDeleted
        case key(ResourceError)
    }

    /// A session that this node has issued or seen.
    package struct Sighting: Equatable {
        package let name: String
        package let assumedBy: String
        package let roleARN: String
        package let expiresAt: Timestamp
    }

    /// Is told of each session that is issued.
    package var onIssue: (RoleFacts, _ region: String) -> Void = { _, _ in }

    let keys: SessionKeys
    private unowned let router: EventRouter
    /// For each role, the latest session of each of its latest callers.
    private var sightings: [ResourceKey: [Sighting]] = [:]
    private static let sightingsPerRole: Int = 8

    package init(_ router: EventRouter) {
        self.router = router
        keys = SessionKeys(router)
        keys.onDeletion = { [weak self] in self?.sightings[$0] = nil }
        router.durableServices.add(keys.table)
    }

    /// Starts a session. It sets the access key id, the role and the time of the claims.
    package func issue(
        _ claims: SessionClaims,
        of role: RoleFacts,
        in region: String,
        digest: any SigV4Digest,
        completion: @escaping (Result<SessionCredentials, Failure>) -> Void
    ) {
        var claims = claims
        var generator = SeededGenerator(seed: router.secureRandom(8).reduce(0) { $0 << 8 | UInt64($1) })
        claims.accessKeyID = AccessKeyID.make(.session, account: role.account, using: &generator)
        (claims.roleID, claims.issuedAt) = (role.id, router.now)
        keys.signingKey(for: role) { [self, claims] result in
            completion(
                result.mapError(Failure.key).flatMap { key in
                    guard let token = SessionToken(claims, key: key, digest) else { return .failure(.tooLarge) }
                    guard let credentials = verify(token.text, digest: digest) else { return .failure(.roleDeleted) }
                    onIssue(role, region)
                    return .success(credentials)
                }
            )
        }
    }

    /// The credentials of a token, which may have expired; nil if it is not genuine or its role is gone.
    package func verify(_ text: String, digest: any SigV4Digest) -> SessionCredentials? {
        guard let token = SessionToken(parsing: text), let account = AccessKeyID.account(of: token.claims.accessKeyID)
        else { return nil }
        let claims = token.claims
        let key = keys.table.key(claims.roleID, of: account)
        guard let ring = keys.ring(key), let secret = ring.keys.compactMap({ token.secret(under: $0, digest) }).first
        else { return nil }
        let session = claims.session(ofRole: ring.roleARN, in: account)
        guard router.decider.isCurrent(session) else { return nil }
        note(claims, ofRole: ring.roleARN, at: key)
        return SessionCredentials(
            accessKeyID: claims.accessKeyID,
            secret: secret,
            token: text,
            expiresAt: claims.expiresAt,
            session: session,
            percentUsed: token.body.count * 100 / SessionClaims.maximumBytes,
            ring: ring
        )
    }

    /// Whether verified credentials may be used without verifying their token again.
    package func isCurrent(_ credentials: SessionCredentials) -> Bool {
        credentials.ring.isCurrent && router.decider.isCurrent(credentials.session)
    }

    /// Ends the sessions of roles that have left the configuration for good: such a role has the same id if it is declared again.
    package func declaredRolesChanged() { keys.sweep() }

    /// A sample of the unexpired sessions of an account.
    package func recentSessions(of account: AccountID) -> [Sighting] {
        keys.table.keys(of: account).flatMap { key in
            (sightings[key] ?? []).filter {
                $0.expiresAt > router.now && router.decider.role($0.roleARN)?.id == key.name
            }
        }
    }

    private func note(_ claims: SessionClaims, ofRole arn: String, at key: ResourceKey) {
        var latest = sightings[key] ?? []
        guard !latest.contains(where: { $0.assumedBy == claims.assumedBy && $0.expiresAt > claims.expiresAt }) else {
            return
        }
        latest.removeAll { $0.assumedBy == claims.assumedBy }
        latest.append(
            Sighting(name: claims.name, assumedBy: claims.assumedBy, roleARN: arn, expiresAt: claims.expiresAt)
        )
        sightings[key] = latest.suffix(Self.sightingsPerRole)
    }
}
