/// What a user of the admin API may do.
package enum AdminRole: String, CaseIterable, Codable, Sendable {
    /// Reads status, metrics and policies, but no events.
    case viewer
    case `operator`
}

/// An entry of `admin.users`.
package struct AdminUser: Codable, Equatable, Sendable {
    package var name: String
    package var role: AdminRole
    package var tokenFile: String?
    /// URI and DNS names; a verified client certificate with one of them authenticates the user.
    package var certificates: [String] = []
}

extension AdminUser {
    /// The operator whose token is in a file.
    package static func admin(tokenFile: String) -> AdminUser {
        AdminUser(name: "admin", role: .operator, tokenFile: tokenFile)
    }
}

/// Who may use the admin API, and under which host names.
package struct AdminAccess: Codable, Equatable, Sendable {
    /// Nil if authentication is off.
    package var users: [AdminUser]?
    /// Additional names that the `Host` header may have, in lower case.
    package var allowedHosts: [String] = []

    /// Each request with a token reads the token files of all users.
    static let maximumUsers: Int = 100
}

extension AdminAccess {
    /// Reads `users` and `allowedHosts` of the section `admin`. Users without a valid name or role are left out.
    package init(_ admin: ConfigurationReader) {
        for host in admin.items("allowedHosts") {
            guard HostCheck.isHostName(host.text) else {
                let text = "must be host names without scheme, port or wildcard, not '\(host.text)'"
                admin.note(text, at: host.node, key: "allowedHosts")
                continue
            }
            allowedHosts.append(host.text.lowercased())
        }
        guard admin.has("users") else { return }
        let entries = admin.list("users")
        if entries.isEmpty { admin.miss("users", "needs at least one entry") }
        if entries.count > Self.maximumUsers { admin.note("has more than \(Self.maximumUsers) entries", key: "users") }
        var taken: Set<[String]> = []
        users = entries.prefix(Self.maximumUsers).compactMap { Self.user($0, &taken) }
    }

    /// - Parameters:
    ///   - reader: the entry.
    ///   - taken: the names and credentials of earlier users, each with its key.
    /// - Returns: nil if the name or the role is not valid.
    private static func user(_ reader: ConfigurationReader, _ taken: inout Set<[String]>) -> AdminUser? {
        let name = reader.string("name")
        if name == nil { reader.miss("name") }
        let role = reader.choice("role", AdminRole.self)
        if role == nil { reader.miss("role", "is missing: viewer or operator") }
        let certificates = reader.certificateNames("certificates")
        var tokens: [String] = []
        if let file = reader.file("tokenFile") {
            reader.warnOfReaders(file, key: "tokenFile")
            do {
                tokens = try AdminTokenFile.read(file)
            } catch {
                reader.note("cannot be used: \(file): \(error)", key: "tokenFile")
            }
        } else if certificates.isEmpty {
            let text = "is missing: a user needs tokenFile or certificates"
            reader.miss("tokenFile", text, unless: [reader.name("certificates")])
        }
        for (key, values) in [("name", name.map { [$0] } ?? []), ("tokenFile", tokens), ("certificates", certificates)]
        {
            let own = values.map { [key, $0] }
            if !taken.isDisjoint(with: own) { reader.note("must differ from that of every other user", key: key) }
            taken.formUnion(own)
        }
        reader.finish()
        guard let name, let role else { return nil }
        // Also a file that is unusable now: the user has access again as soon as it is repaired.
        let file = reader.string("tokenFile").map(reader.problems.folder.path)
        return AdminUser(name: name, role: role, tokenFile: file, certificates: certificates)
    }
}

extension NodeConfiguration {
    /// How the admin listener is exposed, for the log and for `busbar config check`; nil if it is protected.
    package var adminWarning: String? {
        guard admin != nil, adminAccess.users == nil else { return nil }
        return "the admin API has no authentication: every process on this machine can read all events and "
            + "control the node; add admin.users (docs/reference/admin-api.md)"
    }
}
