import Certificates

/// A member's secrets on its disk. Calls block, and come one at a time.
package protocol SecretsPort: Sendable {
    /// Empty if nothing is stored.
    func load() throws -> HeldSecrets
    /// Replaces what is stored, atomically and durably. It is in force from then on.
    func save(_ secrets: HeldSecrets) throws
    /// Reads the configured files.
    func inventory() -> SecretInventory
    /// The root key or the CA in the configured files, whether or not it is replaced; nil if there is none.
    func configured(_ kind: Secret.Kind) throws -> Secret?
    /// Changes the member's roots and revocation lists where needed, and takes them into use.
    func apply(_ edit: TrustEdit) throws
    /// 32 unpredictable bytes as lower-case hexadecimal digits.
    func makeRootKey() throws -> String
}

/// What the rotation of a CA needs of the issuer on the leader. Belongs to the shard.
package protocol RotatedIssuer: AnyObject {
    var certificates: any CertificatePort { get }
    /// The lifetime of the certificates that it issues.
    var lifetime: Duration { get }

    /// The CAs with which it signs now.
    func authorities() throws -> PresentAuthorities
    /// Reads the CAs, the roots and the lists again, and passes them on.
    func reload(completion: @escaping ((any Error)?) -> Void)
    /// The nodes and edges that are not known to have the present roots, and a certificate of the present CA of their kind.
    func laggards(below kind: Secret.Kind) -> [Laggard]
    /// Why an edge CA does not suit the accounts that edges and cells have.
    func misfits(ofEdgeAuthority authority: Certificate) -> [String]
}

/// A node or an edge that has not followed a change of its CA or of the roots.
package struct Laggard: Equatable, Sendable {
    package enum Role: Sendable {
        case member, otherNode, connectedEdge, absentEdge
    }

    package let name: String
    package let role: Role

    package init(name: String, role: Role) {
        self.name = name
        self.role = role
    }
}
