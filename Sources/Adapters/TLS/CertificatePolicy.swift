/// Requirements for the other side's certificate, besides a chain to a trusted authority.
public struct CertificatePolicy: Sendable, Hashable {
    /// Which subject alternative names a certificate must carry.
    public enum Names: Sendable, Hashable {
        /// Any. A URI or DNS name with bytes outside printable ASCII is always refused.
        case any
        /// Exactly one URI, as nodes and API callers have (architecture §6).
        case oneURI
    }

    /// The weakest key and signature that are accepted.
    public enum Strength: Int32, Sendable, Hashable {
        /// RSA from 2048 bits, curves from 224 bits, no SHA-1.
        case bits112 = 2
        /// RSA from 3072 bits, curves from 256 bits.
        case bits128 = 3
    }

    /// The allowed difference between this machine's clock and the issuer's, 0 to 1 hour. A certificate or revocation list is
    /// accepted this long before its validity begins, and a certificate this long after it has expired.
    public var clockSkew: Duration = .seconds(60)
    /// How long after its announced next update a revocation list counts as current. Its entries always count.
    public var maximumRevocationStaleness: Duration = .seconds(7 * 86_400)
    /// Whether a certificate is refused when lists are configured, but an authority of its chain has no current one. False by
    /// default, so that nodes keep working when an issuer fails; ``CertificateStore`` then reports the overdue list.
    public var requiresCurrentRevocationLists = false
    /// Which names a certificate must carry.
    public var names: Names = .any
    /// The weakest key and signature that are accepted.
    public var strength: Strength = .bits112
    /// Whether the other side is a web server, which is verified as curl does it: a certificate without an extended key usage has any
    /// purpose (RFC 5280 §4.2.1.12), and every trusted certificate is an anchor, also an intermediate one (RFC 5280 §6.1.1).
    var isForWebServers: Bool = false
    /// Directories with further trusted authorities, under the names that `openssl rehash` gives them.
    var authorityDirectories: [String] = []

    /// The defaults.
    public init() {}

    /// The defaults with exactly one URI: for nodes and API callers.
    public static var member: CertificatePolicy {
        var policy = CertificatePolicy()
        policy.names = .oneURI
        return policy
    }

    /// Every problem, in words; empty when the policy can be used.
    public func validate() -> [String] {
        var found: [String] = []
        if clockSkew < .zero || clockSkew > .seconds(3600) { found.append("clockSkew must be between 0 and 1 h") }
        if maximumRevocationStaleness < .zero || maximumRevocationStaleness > .seconds(3650 * 86_400) {
            found.append("maximumRevocationStaleness must be between 0 and 10 years")
        }
        return found
    }
}

/// Which end of a connection a certificate has to be for.
public enum CertificateUsage: Sendable, Hashable {
    /// Shown by a server: extended key usage `serverAuth`.
    case server
    /// Shown by a client: extended key usage `clientAuth`.
    case client
}
