import AccessPolicy
import Advice
import Authorization
import EventModel
import Foundation

enum AccountReader {
    static let keysPerUser: Int = 2

    static func account(
        _ reader: ConfigurationReader,
        _ environment: [String: String]
    ) -> NodeConfiguration.Account? {
        let id = reader.account("id")
        if let id { reader.claim("account \(id)", key: "id", "names account \(id) twice") }
        let keys = reader.list("keys").compactMap { key($0, environment) }
        let organization = reader.nested("organization")
        let organizationID = organization?.string("id")
        let organizationPaths = organization?.strings("paths") ?? []
        if let organizationID {
            let place: OrganizationPlace = OrganizationPlace(id: organizationID, paths: organizationPaths)
            for advice in OrganizationAdvice.all(on: place) {
                reader.warn("may be mistyped: \(advice)", key: "organization")
            }
        }
        organization?.finish()
        let quotas = QuotaReader.read(reader.nested("quotas"))
        let principals =
            reader.list("users").compactMap { principal($0, .user, id, environment) }
            + reader.list("roles").compactMap { principal($0, .role, id, environment) }
        reader.finish()
        // Everything is read before, so that a wrong number hides no other mistake.
        return id.map { id in
            NodeConfiguration.Account(
                id: id,
                keys: keys,
                organizationID: organizationID,
                organizationPaths: organizationPaths,
                principals: principals,
                quotas: quotas
            )
        }
    }

    private static func principal(
        _ reader: ConfigurationReader,
        _ kind: PrincipalDeclaration.Kind,
        _ account: AccountID?,
        _ environment: [String: String]
    ) -> NodeConfiguration.Principal? {
        let name = reader.string("name")
        if name == nil { reader.miss("name") }
        if let name, let account {
            // IAM ignores letter case and path when it compares names.
            let text = "gives account \(account) the \(kind.rawValue) \(name) twice"
            reader.claim("\(account)/\(kind.rawValue)/\(name.lowercased())", key: "name", text)
        }
        var declaration = PrincipalDeclaration(kind: kind, name: name ?? "", path: reader.string("path") ?? "/")
        if name != nil, let fault = PrincipalDeclaration.fault(name: declaration.name, path: declaration.path) {
            reader.note("is not valid: \(fault)", key: "name")
        }
        declaration.tags = reader.texts("tags").map { Tag(key: $0.key, value: $0.value) }
        declaration.policies = reader.list("policies").compactMap { document($0, .identity) }
        declaration.permissionsBoundary = reader.nested("boundary").flatMap { document($0, .identity) }
        var keys: [NodeConfiguration.Key] = []
        var certificates: [String] = []
        switch kind {
        case .user:
            certificates = reader.certificateNames("certificates")
            for name in Set(certificates).sorted() {
                let text = "gives the client certificate \(name) to two users"
                reader.claim("certificate \(name)", key: "certificates", text)
            }
            keys = reader.list("keys").compactMap { key($0, environment) }
            if keys.count > keysPerUser {
                reader.note("has \(keys.count) keys; a user may have \(keysPerUser)", key: "keys")
            }
        case .role:
            declaration.trustPolicy = reader.nested("trust").flatMap { document($0, .trust) }
        }
        reader.finish()
        return name.map { _ in
            NodeConfiguration.Principal(declaration: declaration, keys: keys, certificates: certificates)
        }
    }

    /// A policy: its text in `document`, or its file in `file`.
    private static func document(
        _ reader: ConfigurationReader,
        _ attachment: PolicyDocument.Attachment
    ) -> String? {
        let (isInline, isFile) = (reader.has("document"), reader.has("file"))
        let text = isInline ? reader.string("document") : reader.text("file")
        reader.finish()
        guard isInline != isFile else {
            let places = ["document", "file"].map(reader.name)
            reader.note("needs exactly one of document and file", unless: isInline ? [] : places)
            return nil
        }
        guard let text else { return nil }
        let key = isInline ? "document" : "file"
        do throws(PolicyError) {
            reader.keep(try PolicyDocument(parsing: text, attachment: attachment, mode: .stored), at: key)
        } catch {
            reader.note("is not a valid policy: \(error)", at: reader.value(key), key: key)
        }
        return text
    }

    static func identities(_ reader: ConfigurationReader) -> NodeConfiguration.Identities? {
        let file = reader.ownPath("file")
        if file == nil { reader.miss("file") }
        let keyFile = reader.path("sealingKeyFile")
        let variable = reader.string("sealingKeyEnvironment")
        if keyFile != nil, variable != nil {
            reader.note("may have only one of sealingKeyFile and sealingKeyEnvironment")
        }
        reader.finish()
        return file.map {
            NodeConfiguration.Identities(file: $0, sealingKeyFile: keyFile, sealingKeyVariable: variable)
        }
    }

    private static func key(_ reader: ConfigurationReader, _ environment: [String: String]) -> NodeConfiguration.Key? {
        let id = reader.string("id")
        if id == nil { reader.miss("id") }
        if let id { reader.claim("key \(id)", key: "id", "has the access key \(id) twice") }
        let keys = ["secret", "secretFile", "secretEnvironment"]
        let given = keys.filter { reader.has($0) }
        guard given.count == 1 else {
            reader.finish()
            let text = "needs exactly one of secret, secretFile and secretEnvironment"
            reader.note(text, unless: given.isEmpty ? keys.map(reader.name) : [])
            return nil
        }
        let secret =
            given[0] == "secret"
            ? reader.string("secret")?.asSecret
            : reader.secret(file: "secretFile", variable: "secretEnvironment", environment)
        reader.finish()
        guard let secret else { return nil }
        guard secret.utf8.count >= 16 else {
            reader.note("must be at least 16 characters long", at: reader.value(given[0]), key: given[0])
            return nil
        }
        return id.map { NodeConfiguration.Key(id: $0, secret: secret) }
    }
}

extension ConfigurationReader {
    /// The number of an account, which the file must have.
    func account(_ key: String) -> AccountID? {
        let rule = "an account's twelve digits, in quotes"
        guard let text = string(key) else {
            miss(key, "is missing: \(rule)")
            return nil
        }
        if let account = AccountID(text) { return account }
        let advice = TypedAccount.meant(by: text).map { ": \"\($0)\"" } ?? ""
        note("must be \(rule)\(advice)", at: value(key), key: key)
        return nil
    }
}

extension [NodeConfiguration.Account] {
    /// What is declared twice, one line each, phrased to follow the word `accounts`.
    package var duplicates: [String] {
        var lines: [String] = []
        var ids: Set<AccountID> = []
        var names: Set<String> = []
        var keys: Set<String> = []
        var certificates: Set<String> = []
        for account in self {
            if !ids.insert(account.id).inserted { lines.append("names account \(account.id) twice") }
            for key in account.keys + account.principals.flatMap(\.keys) where !keys.insert(key.id).inserted {
                lines.append("has the access key \(key.id) twice")
            }
            for principal in account.principals {
                // IAM ignores letter case and path when it compares names.
                let kind = principal.declaration.kind.rawValue
                let name = "\(account.id)/\(kind)/\(principal.declaration.name.lowercased())"
                if !names.insert(name).inserted {
                    lines.append("gives account \(account.id) the \(kind) \(principal.declaration.name) twice")
                }
                for name in Set(principal.certificates).sorted() where !certificates.insert(name).inserted {
                    lines.append("gives the client certificate \(name) to two users")
                }
            }
        }
        return lines
    }
}
