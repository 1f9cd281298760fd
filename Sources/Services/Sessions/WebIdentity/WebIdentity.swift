import Authorization
import EventModel
import SansIO

/// The holder of a verified web identity token (spec: sts §3).
package struct WebIdentity {
    package let providerARN: String
    package let subject: String
    /// The audience of the token that the provider lists.
    package let audience: String
    package let claims: JSONObject
    /// The issuer without `https://`, with which its condition keys begin.
    private let prefix: String

    /// How far the issuer's clock may be ahead.
    private static let leewaySeconds: Double = 60
    private static let gitHub: String = "token.actions.githubusercontent.com"
    private static let gitHubClaims: [String] = [
        "actor", "actor_id", "enterprise_id", "environment", "job_workflow_ref", "ref", "repository", "repository_id",
        "repository_owner_id", "workflow",
    ]

    /// The claims that become condition keys `ISSUER:CLAIM`.
    package static let conditionClaims: [String] = ["sub", "aud", "oaud", "amr", "email", "groups"] + gitHubClaims

    /// Checks the claims of a token whose signature is valid.
    init(_ claims: JSONObject, provider: IdentityProvider, now: Timestamp) throws(WebIdentityFailure) {
        let isListed = { (text: String) in provider.clientIDs.contains { $0.utf8.elementsEqual(text.utf8) } }
        guard let audience = Self.texts(claims["azp"] ?? claims["aud"]).first(where: isListed) else {
            throw .invalid("Incorrect token audience")
        }
        guard let expiry = claims["exp"]?.double, abs(expiry) < 1e15 else {
            throw .invalid("The token needs the claim exp, a time in seconds.")
        }
        guard Double(now.seconds) < expiry else {
            throw .expired(
                "Token expired: current date/time \(now.seconds) must be before the expiration date/time \(Int64(expiry))"
            )
        }
        if let start = claims["nbf"], start.double ?? .infinity > Double(now.seconds) + Self.leewaySeconds {
            throw .invalid("The token is not valid yet.")
        }
        guard let subject = claims["sub"]?.string, (1...255).contains(subject.utf8.count),
            !subject.unicodeScalars.contains(where: { $0.properties.generalCategory == .control })
        else { throw .invalid("The token needs the claim sub, a printable text of at most 255 bytes.") }
        (providerARN, self.subject, self.audience, self.claims) = (provider.arn, subject, audience, claims)
        prefix = String(provider.issuer.dropFirst("https://".count))
    }

    /// The condition keys that stay with the session.
    package var sessionContext: ConditionValues {
        [("aws:FederatedProvider", [providerARN]), ("\(prefix):sub", [subject]), ("\(prefix):aud", [audience])]
            + context("amr", claim: "amr")
    }

    /// The condition keys for the trust policy.
    package var trustContext: ConditionValues {
        let isGitHub = prefix == Self.gitHub || prefix.hasPrefix(Self.gitHub + "/")
        let names = ["email", "groups"] + (isGitHub ? Self.gitHubClaims : [])
        return sessionContext + context("oaud", claim: "aud") + names.flatMap { context($0, claim: $0) }
    }

    /// The holder as the name of a session: the email address, unless the issuer has not verified it, or else the subject.
    package var person: String {
        let isUnverified: Bool = claims["email_verified"].map { $0 != .bool(true) && $0 != "true" } ?? false
        let email: String = isUnverified ? "" : claims["email"]?.string ?? ""
        let bytes: [UInt8] = (email.isEmpty ? subject : email).utf8.prefix(64).map { byte in
            let isPlain: Bool = (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte | 0x20)
            return isPlain || "_+=,.@".utf8.contains(byte) ? byte : UInt8(ascii: "-")
        }
        return String(decoding: bytes, as: UTF8.self) + (bytes.count < 2 ? "-" : "")
    }

    /// The values of a claim that is a text or a list of texts.
    package static func texts(_ claim: JSONValue?) -> [String] {
        claim.map { ($0.array ?? [$0]).compactMap(\.string) } ?? []
    }

    private func context(_ key: String, claim: String) -> ConditionValues {
        let values = Self.texts(claims[claim])
        return values.isEmpty ? [] : [("\(prefix):\(key)", values)]
    }
}
