import Certificates
import SansIO

/// Decides whether a rotation may begin, and what it begins with.
struct RotationStart {
    /// What the leader has read and generated beside the shard.
    struct Material: Sendable {
        /// The contents of its configured files for the subject.
        var configured: [Secret] = []
        var rootKey: String?
    }

    let order: RotationOrder
    let survey: SecretSurvey
    let issuer: (any RotatedIssuer)?
    let isEncrypted: Bool
    let now: Timestamp

    static let noIssuer: String = "the leader has no node CA; run the command on the cell of `busbar init`"
    private static let maximumRotations: Int = 16
    private static let maximumNames: Int = 10

    /// The secrets with the new rotation. The version is still the former one.
    func begin(with material: Material) throws -> HeldSecrets {
        try checkOrder()
        try checkMembers()
        var next: HeldSecrets = survey.held
        var rotation: Rotation = Rotation(id: order.id, subject: order.subject, started: now.milliseconds)
        rotation.user = order.user
        rotation.isHeld = order.isHeld
        rotation.isForced = order.isForced
        let present: [Secret] = material.configured.map(survey.held.present)
        let secrets: [Secret] = try newSecrets(material, into: &rotation)
        if order.subject == .rootKey { next.keep(rootKeys: (secrets + present).map(\.key)) }
        rotation.replacements = secrets.map { secret in
            SecretReplacement(
                secret: secret,
                replaced: survey.digests(of: secret.kind, user: order.user, among: survey.all),
                former: order.subject.isAuthority ? present.filter { $0.kind == secret.kind } : []
            )
        }
        next.rotations.append(rotation)
        return next
    }

    private func checkOrder() throws {
        let isName: (UInt8) -> Bool = { $0 == 0x2D || (0x30...0x39).contains($0) || (0x61...0x7A).contains($0 | 0x20) }
        guard (1...64).contains(order.id.utf8.count), order.id.utf8.allSatisfy(isName) else {
            throw RotationRefusal("the id must be 1 to 64 letters, digits and hyphens")
        }
        let isToken: Bool = order.subject == .adminToken
        guard (order.user != nil) == isToken, (order.token != nil) == isToken,
            (order.replacement != nil) == order.subject.isAuthority, order.subject.isAuthority || !order.isForced
        else { throw RotationRefusal("the request does not have the fields that \(order.subject.rawValue) needs") }
        if let other = survey.held.rotations.first(where: { $0.excludes(order.subject, user: order.user) }) {
            throw RotationRefusal(
                "the rotation of \(other.subject.title(user: other.user)) is unfinished; complete or cancel it first"
            )
        }
        guard survey.held.rotations.count < Self.maximumRotations else {
            throw RotationRefusal("\(Self.maximumRotations) rotations are unfinished; complete or cancel one first")
        }
    }

    private func checkMembers() throws {
        let isRootKey: Bool = order.subject == .rootKey
        if isRootKey, !isEncrypted {
            throw RotationRefusal("the store is not encrypted: run `busbar encryption enable`")
        }
        if isRootKey, survey.own.report?.files.isRootKeyExternal == true {
            throw RotationRefusal(
                "Vault or KMS holds the root key: rotate it there, and run `busbar encryption rotate`"
            )
        }
        let unable: [String] = survey.all.compactMap { entry in
            let files: SecretInventory? = entry.report?.files
            let special: String? =
                isRootKey ? files?.rootKeyObstacle : order.subject.isAuthority ? files?.authorityObstacle : nil
            return (special ?? files?.obstacle).map { "\(entry.name): \($0)" }
        }
        let obstacles: [String] = survey.lagging(needsAll: false) + unable
        guard obstacles.isEmpty else { throw RotationRefusal(obstacles.joined(separator: "; ")) }
        for kind in order.subject.kinds where survey.digests(of: kind, user: order.user, among: [survey.own]).isEmpty {
            let name: String =
                order.user.map { "an admin user \($0) with a usable token file" } ?? "a \(kind.rawValue) file"
            throw RotationRefusal("the configuration of \(survey.own.name) lacks \(name)")
        }
    }

    private func newSecrets(_ material: Material, into rotation: inout Rotation) throws -> [Secret] {
        if let key = material.rootKey { return [Secret(.rootKey, key: key)] }
        if let token = order.token {
            let secret: Secret = Secret(.adminToken, key: token)
            let known: [SecretReplacement] = survey.held.replacements + survey.held.rotations.flatMap(\.replacements)
            let used: [String] =
                survey.all.flatMap { $0.report?.files.entries ?? [] }.map(\.digest)
                + known.flatMap { [$0.secret.digest] + $0.replaced }
            guard !used.contains(secret.digest) else { throw RotationRefusal("this token is or was in use") }
            return [secret]
        }
        guard let issuer, let replacement = order.replacement else {
            throw RotationRefusal(Self.noIssuer)
        }
        let present: PresentAuthorities = try issuer.authorities()
        let forge: AuthorityForge = AuthorityForge(certificates: issuer.certificates, present: present, now: now)
        let misfits: [String] = try forge.check(replacement, of: order.subject).map(issuer.misfits) ?? []
        guard misfits.isEmpty else { throw RotationRefusal("the new edge CA does not fit: \(Self.list(misfits))") }
        rotation.root = replacement.root
        rotation.formerRoot = replacement.root == nil ? nil : present.root
        rotation.list = replacement.list
        return replacement.authorities
    }

    /// What the operator should know before.
    var consequences: [String] {
        let members: String = survey.all.map(\.name).sorted().joined(separator: ", ")
        var lines: [String] = [
            "These members get the new secret: \(members). Remove a stolen machine from the cell first."
        ]
        let absent: [String] = survey.others.filter(\.isAbsent).map(\.name)
        if !absent.isEmpty {
            let effect: String =
                order.subject.isAuthority
                ? "The rotation waits until they return or are removed" : "They keep the former one until they return"
            lines.append("These do not respond: \(absent.joined(separator: ", ")). \(effect).")
        }
        return lines + effects + [Self.kits]
    }

    private static let kits: String = "Recovery kits of version 0.3.0 become stale: write a new one afterwards."

    private var effects: [String] {
        let forced: [String] =
            order.isForced ? ["Nodes and edges that have not followed are cut off until they reach this cell."] : []
        switch order.subject {
        case .adminToken:
            return [
                "All present tokens of \(order.user ?? "") stop working, also in scripts, monitoring and the console."
            ]
        case .rootKey:
            return [
                "Later backups in directories need the new root key. The members keep the former keys for earlier ones."
            ]
        case .nodeAuthority:
            return ["All nodes get new certificates, and the former node CA is revoked."] + forced
        case .edgeAuthority:
            return ["The former edge CA is revoked. Edges that are offline renew when they return."] + forced
        case .rootAuthority:
            return [
                "The root, the node CA and the edge CA are replaced, and all nodes and edges get new certificates.",
                "API clients must trust the new root before the switch.",
                "Unused tokens stop working, and so do certificates that you have signed with the former root yourself.",
            ] + forced
        }
    }

    /// The first few of many lines.
    static func list(_ lines: [String], separator: String = "; ") -> String {
        let rest: String = lines.count > maximumNames ? " and \(lines.count - maximumNames) more" : ""
        return lines.prefix(maximumNames).joined(separator: separator) + rest
    }
}
