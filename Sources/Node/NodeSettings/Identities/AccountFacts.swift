import Authorization

/// The users, roles, access keys and client certificates of accounts, each under words that name it.
struct AccountFacts {
    private var names: Set<String> = []

    init(_ accounts: [NodeConfiguration.Account]) {
        for account in accounts {
            names.formUnion(account.keys.map { Self.name($0) })
            for principal in account.principals {
                names.insert(Self.name(principal, of: account))
                names.formUnion(principal.keys.map { Self.name($0) })
                names.formUnion(principal.certificates.map { "client certificate \($0)" })
            }
        }
    }

    static func name(_ key: NodeConfiguration.Key) -> String { "access key \(key.id)" }

    /// IAM ignores letter case when it compares names.
    static func name(_ principal: NodeConfiguration.Principal, of account: NodeConfiguration.Account) -> String {
        "\(principal.declaration.kind.rawValue) \(principal.declaration.name.lowercased()) of account \(account.id)"
    }

    /// The users, roles and access keys that both have.
    func shared(with others: AccountFacts) -> Set<String> { names.intersection(others.names) }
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
