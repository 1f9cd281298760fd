import AccessPolicy
import Authorization
import EventModel
import Foundation
import SansIO

extension IdentityFile {
    /// What a command names: an account itself, or one of its users or roles.
    package struct Subject: Sendable {
        package var account: AccountID
        /// Nil for the account itself.
        package var principal: (kind: PrincipalDeclaration.Kind, path: String, name: String)?

        /// Reads twelve digits or the ARN of a root, user or role.
        package init(_ text: String) throws {
            let wrong = Failure(
                description: "'\(text)' is neither an account's twelve digits nor the ARN of a principal"
            )
            if let account = AccountID(text) {
                self.account = account
                return
            }
            guard let arn = ARN(text), arn.service == "iam", let account = AccountID(arn.account) else { throw wrong }
            self.account = account
            if arn.resource == "root" { return }
            let parts = arn.resource.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
            guard parts.count >= 2, let kind = PrincipalDeclaration.Kind(rawValue: parts[0]), let name = parts.last
            else {
                throw wrong
            }
            let path = "/" + parts[1..<(parts.count - 1)].map { $0 + "/" }.joined()
            if let fault = PrincipalDeclaration.fault(name: name, path: path) {
                throw Failure(description: "'\(text)': \(fault)")
            }
            principal = (kind, path, name)
        }
    }

    func index(of account: AccountID) throws -> Int {
        guard let index = accounts.firstIndex(where: { $0.id == account.description }) else {
            throw Failure(description: "the file has no account \(account); `busbar account put \(account)` makes it")
        }
        return index
    }

    /// Creates an account, or replaces its organization.
    package mutating func putAccount(_ account: AccountID, organization: Organization?) {
        if let index = try? index(of: account) {
            accounts[index].organization = organization
        } else {
            accounts.append(
                Account(id: account.description, organization: organization, keys: [], principals: [])
            )
        }
    }

    /// Sets quotas of an account, or removes those that are nil.
    package mutating func setQuotas(_ changes: [QuotaChange], of account: AccountID) throws {
        try accounts[index(of: account)].setQuotas(changes)
    }

    /// Creates a principal, or replaces everything of an existing one except its keys.
    package mutating func put(_ principal: Principal, in account: AccountID, mode: PolicyDocument.Mode = .new) throws {
        try Self.check(principal, mode: mode)
        let index = try index(of: account)
        if let place = accounts[index].principals.firstIndex(where: {
            $0.kind == principal.kind && $0.name.lowercased() == principal.name.lowercased()
        }) {
            try accounts[index].principals[place].requireSameSpelling(as: principal)
            let keys = accounts[index].principals[place].keys
            accounts[index].principals[place] = principal
            accounts[index].principals[place].keys = keys
        } else {
            accounts[index].principals.append(principal)
            accounts[index].principals.sort { ($0.kind, $0.path, $0.name) < ($1.kind, $1.path, $1.name) }
        }
    }

    /// Checks the policies of a principal.
    static func check(_ principal: Principal, mode: PolicyDocument.Mode = .stored) throws {
        func check(_ text: String, _ attachment: PolicyDocument.Attachment, _ what: String) throws {
            do throws(PolicyError) {
                _ = try PolicyDocument(parsing: text, attachment: attachment, mode: mode)
            } catch {
                throw Failure(description: "the \(what) is not valid: \(error)")
            }
        }
        for (index, text) in principal.policies.enumerated() { try check(text, .identity, "policy \(index + 1)") }
        if let boundary = principal.boundary { try check(boundary, .identity, "permissions boundary") }
        if let trust = principal.trust {
            guard principal.kind == "role" else { throw Failure(description: "only roles have a trust policy") }
            try check(trust, .trust, "trust policy")
        }
    }

    /// Removes an account, or a principal with its keys.
    package mutating func remove(_ subject: Subject) throws {
        let index = try index(of: subject.account)
        guard let wanted = subject.principal else {
            accounts.remove(at: index)
            return
        }
        let before = accounts[index].principals.count
        accounts[index].principals.removeAll {
            $0.kind == wanted.kind.rawValue && $0.name == wanted.name && $0.path == wanted.path
        }
        guard accounts[index].principals.count < before else {
            throw Failure(description: "there is no such principal")
        }
    }

    mutating func add(_ key: Key, to subject: Subject) throws {
        try change(subject) { keys in
            guard keys.count < Self.keysPerPrincipal else {
                throw Failure(
                    description: "there are \(keys.count) keys already; delete one that is no longer used first"
                )
            }
            keys.append(key)
        }
    }

    /// Creates an access key of an account or a user. The secret is returned once and only kept encrypted.
    package mutating func createKey(for subject: Subject, sealing: SealingKey, secret: String? = nil) throws -> (
        id: String, secret: String
    ) {
        try check(sealing)
        let made = try Self.makeKey(of: subject.account, sealing: sealing, secret: secret)
        try add(made.key, to: subject)
        return (made.key.id, made.secret)
    }

    /// Throws if the secrets are sealed with another key. A node could not read a mixture.
    func check(_ sealing: SealingKey) throws {
        let keys = accounts.lazy.flatMap { $0.keys + $0.principals.flatMap(\.keys) }
        guard let key = keys.first(where: \.active) else { return }
        do { _ = try sealing.open(key.sealed, keyID: key.id) } catch {
            throw Failure(description: "identities: \(error)")
        }
    }

    private mutating func change(_ subject: Subject, _ body: (inout [Key]) throws -> Void) throws {
        let index = try index(of: subject.account)
        guard let wanted = subject.principal else { return try body(&accounts[index].keys) }
        guard wanted.kind == .user else { throw Failure(description: "a role has no keys; rules assume it") }
        guard
            let place = accounts[index].principals.firstIndex(where: {
                $0.kind == "user" && $0.name == wanted.name && $0.path == wanted.path
            })
        else { throw Failure(description: "there is no such user") }
        try body(&accounts[index].principals[place].keys)
    }

    /// Changes the key with that id; returning nil removes it.
    package mutating func changeKey(_ id: String, _ change: (Key) -> Key?) throws {
        for account in accounts.indices {
            if Self.change(&accounts[account].keys, id, change) { return }
            for principal in accounts[account].principals.indices {
                if Self.change(&accounts[account].principals[principal].keys, id, change) { return }
            }
        }
        throw Failure(description: "there is no access key \(id)")
    }

    package mutating func changeKey(_ id: String, isActive: Bool) throws {
        try changeKey(id) { key in
            var key = key
            key.active = isActive
            return key
        }
    }

    private static func change(_ keys: inout [Key], _ id: String, _ change: (Key) -> Key?) -> Bool {
        guard let place = keys.firstIndex(where: { $0.id == id }) else { return false }
        if let key = change(keys[place]) { keys[place] = key } else { keys.remove(at: place) }
        return true
    }

    /// Creates a key with its secret. The secret is shown once and only kept encrypted.
    static func makeKey(
        of account: AccountID,
        sealing: SealingKey,
        now: String = CivilTime(Timestamp.system).iso8601,
        secret: String? = nil
    ) throws -> (
        key: Key, secret: String
    ) {
        var random: any RandomNumberGenerator = SystemRandomNumberGenerator()
        let id = AccessKeyID.make(.longTerm, account: account, using: &random)
        let secret = secret ?? RandomText.make(40, of: RandomText.secret)
        return (Key(id: id, sealed: try sealing.seal(secret, keyID: id), active: true, created: now), secret)
    }
}

extension IdentityFile.Account {
    mutating func setQuotas(_ changes: [QuotaChange]) throws {
        var changed: [String: Int] = quotas ?? [:]
        for change in changes {
            if let fault = change.fault { throw IdentityFile.Failure(description: fault) }
            changed[change.name] = change.value
        }
        quotas = changed.isEmpty ? nil : changed
    }
}

package enum RandomText {
    package static let identifier = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
    package static let secret = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

    package static func make(_ count: Int, of alphabet: String) -> String {
        var generator = SystemRandomNumberGenerator()
        let letters = Array(alphabet)
        return String((0..<count).map { _ in letters[Int.random(in: 0..<letters.count, using: &generator)] })
    }
}
