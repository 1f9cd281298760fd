import AccessPolicy
import Authorization
import EventModel

extension IdentityFile {
    /// The accounts with decrypted secrets.
    ///
    /// - Parameters:
    ///   - sealing: the key that decrypts the secrets; only needed when there are keys.
    ///   - problems: gets a line for every problem.
    /// - Returns: the accounts that can be used.
    package func accounts(sealing: SealingKey?, problems: inout [String]) -> [NodeConfiguration.Account] {
        var remarks: [FileRemark] = []
        let found = accounts(sealing: sealing, remarks: &remarks)
        problems += remarks.map { "identities: \($0.text)" }
        return found
    }

    /// As ``accounts(sealing:problems:)``, but each remark has the place of its entry, such as `accounts[0].principals[1]`.
    ///
    /// - Parameters:
    ///   - sealing: the key that decrypts the secrets.
    ///   - skipped: places of entries to leave out.
    ///   - remarks: gets every mistake.
    /// - Returns: the accounts that can be used.
    func accounts(
        sealing: SealingKey?,
        skipping skipped: Set<String> = [],
        remarks: inout [FileRemark]
    ) -> [NodeConfiguration.Account] {
        var found: [NodeConfiguration.Account] = []
        for (index, account) in accounts.enumerated() {
            let place = "accounts[\(index)]"
            guard !skipped.contains(place) else { continue }
            guard let id = AccountID(account.id) else {
                remarks.append(FileRemark(path: place, text: "'\(account.id)' is not an account's twelve digits"))
                continue
            }
            let keys = Self.open(account.keys, sealing, place, &remarks)
            var result = NodeConfiguration.Account(id: id, keys: keys)
            result.name = account.name
            result.organizationID = account.organization?.id
            result.organizationPaths = account.organization?.paths ?? []
            result.quotas = QuotaReader.read(account.quotas ?? [:], of: id, at: place, &remarks)
            for (index, principal) in account.principals.enumerated() {
                let place = "\(place).principals[\(index)]"
                guard !skipped.contains(place) else { continue }
                guard let declaration = principal.declaration else {
                    let text = "account \(id): '\(principal.kind)' is neither user nor role"
                    remarks.append(FileRemark(path: place, text: text))
                    continue
                }
                if let fault = PrincipalDeclaration.fault(name: declaration.name, path: declaration.path) {
                    let text = "account \(id): '\(principal.path)\(principal.name)': \(fault)"
                    remarks.append(FileRemark(path: place, text: text))
                }
                let keys = Self.open(principal.keys, sealing, place, &remarks)
                result.principals.append(NodeConfiguration.Principal(declaration: declaration, keys: keys))
            }
            found.append(result)
        }
        return found
    }

    private static func open(
        _ keys: [Key],
        _ sealing: SealingKey?,
        _ owner: String,
        _ remarks: inout [FileRemark]
    ) -> [NodeConfiguration.Key] {
        var opened: [NodeConfiguration.Key] = []
        for (index, key) in keys.enumerated() where key.active {
            let place = "\(owner).keys[\(index)]"
            guard let sealing else {
                let text = "key \(key.id) is sealed, and there is no sealing key"
                remarks.append(FileRemark(path: place, text: text))
                continue
            }
            do {
                opened.append(NodeConfiguration.Key(id: key.id, secret: try sealing.open(key.sealed, keyID: key.id)))
            } catch {
                remarks.append(FileRemark(path: place, text: "\(error)"))
            }
        }
        return opened
    }
}

extension IdentityFile.Principal {
    /// The valid policies, each named after `prefix`.
    package func declaredPolicies(prefix: String = "") -> [DeclaredPolicy] {
        var found: [DeclaredPolicy] = []
        func read(_ text: String?, _ attachment: PolicyDocument.Attachment, _ name: String) {
            guard let text, let document = PolicyDocument(stored: text, attachment: attachment) else { return }
            found.append(DeclaredPolicy(place: prefix + name, document: document))
        }
        for (index, text) in policies.enumerated() { read(text, .identity, "policy \(index + 1)") }
        read(boundary, .identity, "permissions boundary")
        read(trust, .trust, "trust policy")
        return found
    }

    /// The principal without its keys; nil when it is neither user nor role.
    package var declaration: PrincipalDeclaration? {
        guard let kind = PrincipalDeclaration.Kind(rawValue: kind) else { return nil }
        var declaration = PrincipalDeclaration(kind: kind, name: name, path: path)
        declaration.tags = tags.sorted { $0.key < $1.key }.map { Tag(key: $0.key, value: $0.value) }
        declaration.policies = policies
        declaration.permissionsBoundary = boundary
        declaration.trustPolicy = trust
        return declaration
    }
}
