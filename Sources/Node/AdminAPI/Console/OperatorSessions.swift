import NodeSettings
import SansIO

/// The sessions of operators in the console, so that no browser keeps an admin token. They end with the process.
struct OperatorSessions {
    private struct Session {
        var digest: [UInt8]
        var authorization: String
        var expiry: ContinuousClock.Instant
    }

    /// The most sessions of one credential; its oldest makes room.
    private static let maximumPerCredential: Int = 32
    private static let maximum: Int = 1_024

    private let lifetime: Duration
    private var sessions: [Session] = []

    init(lifetime: Duration) { self.lifetime = lifetime }

    /// Returns the ID of a new session for an `Authorization` header, which is empty with a client certificate.
    mutating func begin(authorization: String, now: ContinuousClock.Instant) -> String {
        sessions.removeAll { $0.expiry <= now }
        let own = sessions.indices.filter { sessions[$0].authorization == authorization }
        if own.count >= Self.maximumPerCredential || sessions.count >= Self.maximum {
            sessions.remove(at: own.first ?? 0)
        }
        let id = Hexadecimal.text((0..<32).map { _ in UInt8.random(in: .min ... .max) })
        sessions.append(Session(digest: Self.digest(id), authorization: authorization, expiry: now + lifetime))
        return id
    }

    /// The header with which a session began; nil if the session has ended.
    func authorization(of id: String, now: ContinuousClock.Instant) -> String? {
        let digest = Self.digest(id)
        return sessions.first { $0.digest == digest && now < $0.expiry }?.authorization
    }

    mutating func end(_ id: String) {
        let digest = Self.digest(id)
        sessions.removeAll { $0.digest == digest }
    }

    /// Digests are compared, so the time taken reveals nothing about a secret.
    static func digest(_ secret: String) -> [UInt8] { OpenSSLDigest.sha256(Array(secret.utf8)) }
}
