import Accounting
import Authorization

/// Accounts as single facts, each under words that name it, to find what two lists of accounts differ in.
package struct AccountFacts {
    enum Fact: Equatable {
        case account(organization: String?, paths: [String], quotas: [Quota: Int])
        case principal(PrincipalDeclaration)
        case key(secret: String, owner: String)
        case certificate(owner: String)
    }

    private(set) var facts: [String: Fact] = [:]

    package init(_ accounts: [NodeConfiguration.Account]) {
        for account in accounts {
            let name = "account \(account.id)"
            facts[name] = .account(
                organization: account.organizationID,
                paths: account.organizationPaths,
                quotas: account.quotas
            )
            for key in account.keys { facts[Self.name(key)] = .key(secret: key.secret, owner: name) }
            for principal in account.principals {
                let owner = Self.name(principal, of: account)
                facts[owner] = .principal(principal.declaration)
                for key in principal.keys { facts[Self.name(key)] = .key(secret: key.secret, owner: owner) }
                for name in principal.certificates { facts["client certificate \(name)"] = .certificate(owner: owner) }
            }
        }
    }

    static func name(_ key: NodeConfiguration.Key) -> String { "access key \(key.id)" }

    /// IAM ignores letter case when it compares names.
    static func name(_ principal: NodeConfiguration.Principal, of account: NodeConfiguration.Account) -> String {
        "\(principal.declaration.kind.rawValue) \(principal.declaration.name.lowercased()) of account \(account.id)"
    }

    /// The changes that lead to other facts, one line each. Secrets do not appear in them.
    package func changes(to others: AccountFacts) -> [String] {
        let removed = facts.keys.filter { others.facts[$0] == nil }.map { "\($0): removed" }
        let others = others.facts.compactMap { name, fact -> String? in
            guard let former = facts[name] else { return "\(name): added" }
            return former == fact ? nil : "\(name): changed"
        }
        return (removed + others).sorted()
    }

    /// The users, roles and access keys that both have.
    func shared(with others: AccountFacts) -> Set<String> {
        Set(
            facts.compactMap { name, fact in
                if case .account = fact { return nil }
                return others.facts[name] == nil ? nil : name
            }
        )
    }
}

extension [NodeConfiguration.Account] {
    /// The accounts without the users, roles and access keys of these names.
    func without(_ names: Set<String>) -> Self {
        guard !names.isEmpty else { return self }
        return map { account in
            var account = account
            account.keys.removeAll { names.contains(AccountFacts.name($0)) }
            account.principals = account.principals.filter { !names.contains(AccountFacts.name($0, of: account)) }
            for index in account.principals.indices {
                account.principals[index].keys.removeAll { names.contains(AccountFacts.name($0)) }
            }
            return account
        }
    }
}
