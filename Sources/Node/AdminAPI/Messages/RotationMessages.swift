import NodeSettings
import NodeSupport

/// Begins or previews a rotation.
package struct RotationInput: AdminBody {
    package static let usage: String = usage("an object with id, subject, and the fields of that subject")
    package static let isClosed: Bool = true

    package var id: String
    package var subject: Rotation.Subject
    package var user: String?
    package var token: String?
    /// PEM text.
    var nodeCertificate: String?
    var nodeKey: String?
    var edgeCertificate: String?
    var edgeKey: String?
    var root: String?
    var list: String?
    package var pause: Bool?
    package var force: Bool?

    package init(id: String, subject: Rotation.Subject, replacement: AuthorityReplacement? = nil) {
        self.id = id
        self.subject = subject
        let node: Secret? = replacement?.authorities.first { $0.kind == .nodeAuthority }
        let edge: Secret? = replacement?.authorities.first { $0.kind == .edgeAuthority }
        nodeCertificate = node?.certificate
        nodeKey = node?.key
        edgeCertificate = edge?.certificate
        edgeKey = edge?.key
        root = replacement?.root
        list = replacement?.list
    }

    mutating func hideSecrets() {
        token = nil
        nodeKey = nil
        edgeKey = nil
    }

    func order() throws -> RotationOrder {
        if let token, !AdminTokenFile.isToken(token) {
            throw AdminRefusal("a token is 32 to 512 letters, digits and -._~+/=")
        }
        var order: RotationOrder = RotationOrder(id: id, subject: subject)
        order.user = user
        order.token = token
        order.isHeld = pause == true
        order.isForced = force == true
        var authorities: [Secret] = []
        if nodeCertificate != nil || nodeKey != nil {
            authorities.append(Secret(.nodeAuthority, key: nodeKey ?? "", certificate: nodeCertificate))
        }
        if edgeCertificate != nil || edgeKey != nil {
            authorities.append(Secret(.edgeAuthority, key: edgeKey ?? "", certificate: edgeCertificate))
        }
        if !authorities.isEmpty || root != nil || list != nil {
            order.replacement = AuthorityReplacement(authorities: authorities, root: root, list: list ?? "")
        }
        return order
    }
}

/// Continues, pauses or cancels an unfinished rotation.
package struct RotationChangeInput: AdminBody {
    package static let usage: String = usage("an object with id, and either cancel, or optionally pause and force")
    package static let isClosed: Bool = true

    package var id: String
    package var pause: Bool?
    package var force: Bool?
    package var cancel: Bool?

    package init(id: String) { self.id = id }
}

extension RotationStatus: AdminOutput {}
extension RotationPreview: AdminOutput {}
extension PresentAuthorities: AdminOutput {}
