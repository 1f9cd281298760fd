import SansIO

/// The scopes of certificates that are in use. A certificate may name thousands of accounts, and each frame and each answer
/// asks for the scope of its sender's, so none is read twice.
///
/// A connection gives the same array of names with every message, and it is known by where its elements are. It is kept with
/// its scope, so nothing else can come to stand there.
public struct AccountScopes {
    private let trustDomain: String
    private var known: [Int: (names: [String], scope: AccountScope)] = [:]
    private(set) var names = 0
    /// How many certificates were read.
    private(set) var readings = 0
    /// Names that are kept, at most; then all are let go of, with those of connections that are gone. Some 10 MB.
    static let maximumNames = 1 << 17

    /// Creates the scopes within a trust domain, in lower case.
    public init(trustDomain: String) {
        self.trustDomain = trustDomain
    }

    /// The accounts that a certificate speaks for, given its verified names.
    public mutating func scope(of identity: CertificateIdentity) -> AccountScope {
        let place = identity.dnsNames.withUnsafeBufferPointer { Int(bitPattern: $0.baseAddress) }
        if let scope = known[place]?.scope { return scope }
        let scope = AccountScope(identity, trustDomain: trustDomain)
        readings += 1
        let weight = max(identity.dnsNames.count, scope.accounts.count) + 1
        names += weight
        if names > Self.maximumNames {
            known = [:]
            names = weight
        }
        known[place] = (identity.dnsNames, scope)
        return scope
    }
}
