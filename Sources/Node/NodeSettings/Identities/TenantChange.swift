import EventModel
import SansIO

/// A change of a tenant. Applying it twice has the effect of applying it once.
package struct TenantChange: Sendable {
    package struct Addition: Sendable {
        package var name: String?
        package var organization: IdentityFile.Organization?
        package var quotas: [QuotaChange]
        /// Lets a repetition return the same access key; nil if there will be none.
        package var clientToken: String?

        package init(
            name: String?,
            organization: IdentityFile.Organization?,
            quotas: [QuotaChange] = [],
            clientToken: String? = nil
        ) {
            self.name = name
            self.organization = organization
            self.quotas = quotas
            self.clientToken = clientToken
        }
    }

    package enum Action: Sendable {
        case add(Addition)
        case setQuotas([QuotaChange])
        case remove
    }

    package let account: AccountID
    package let action: Action
    /// For an addition that has asked for no grant because the tenant existed: it must not add the tenant anew.
    package var lacksGrant: Bool = false
    /// For a removal: another cell has the account, so its keys stay valid, and may come back with a move.
    package var isOfCopy: Bool = false

    package init(_ account: AccountID, _ action: Action) {
        self.account = account
        self.action = action
    }

    /// Whether a text can name a tenant and its AWS profile.
    package static func isName(_ text: String) -> Bool {
        (1...64).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
    }
}

/// A new value of one of an account's quotas.
package struct QuotaChange: Equatable, Sendable {
    package let name: String
    /// Nil for the general quota.
    package let value: Int?

    package init(name: String, value: Int?) {
        self.name = name
        self.value = value
    }

    /// Why the quota cannot be set; nil if it can.
    package var fault: String? { QuotaReader.fault(name, value ?? 1) }
}

/// What a ``TenantChange`` has done.
package struct TenantOutcome: Sendable {
    /// Nil after a removal.
    package var tenant: TenantFiles.Tenant?
    package var isChanged: Bool
    /// The first access key of an added tenant.
    package var key: TenantFiles.FirstKey?
    package var warnings: [String] = []
}

/// Makes secrets that prove which client token they were made for, so that no token has to be stored.
///
/// The first half is random. The second is a digest of the first and the token.
package enum FirstSecret {
    private static let half: Int = 20

    package static func make(for token: String) -> String {
        let random: String = RandomText.make(half, of: RandomText.secret)
        return random + proof(random, token)
    }

    package static func isMade(_ secret: String, for token: String) -> Bool {
        let random: String = String(secret.prefix(half))
        // Digests are compared, so the time taken reveals nothing about the secret.
        return OpenSSLDigest.sha256(Array(secret.utf8))
            == OpenSSLDigest.sha256(Array((random + proof(random, token)).utf8))
    }

    private static func proof(_ random: String, _ token: String) -> String {
        let letters: [Character] = Array(RandomText.secret)
        let digest: [UInt8] = OpenSSLDigest.sha256(Array("busbar first key\n\(random)\n\(token)".utf8))
        return String(digest.prefix(half).map { letters[Int($0) % letters.count] })
    }
}
