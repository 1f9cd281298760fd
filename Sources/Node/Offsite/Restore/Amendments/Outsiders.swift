import AccessPolicy
import EventModel
import SansIO

/// Finds whom the statements of a resource policy admit besides the resource's own account.
enum Outsiders {
    /// The condition keys that can limit a statement to one account.
    private static let accountKeys: [String] = [
        "aws:sourcearn", "aws:sourceaccount", "aws:sourceowner", "aws:principalarn", "aws:principalaccount",
    ]

    /// As a sentence names them, in order. It is empty for a Deny.
    static func admitted(by value: JSONValue, besides owner: AccountID) -> [String] {
        guard let statement = value.object, statement["Effect"] == "Allow" else { return [] }
        let named: Set<AccountID> = statement.values(at: [["Principal"], ["Condition"]]).text.mentionedAccounts
        let others: [String] = named.subtracting([owner]).sorted().map { "account \($0)" }
        guard others.isEmpty, !isLimited(statement["Condition"]?.object ?? [:], to: owner) else { return others }
        let principal: JSONValue = statement["Principal"] ?? "*"
        let accounts: JSONValue = principal.object.map { $0["AWS"] ?? .null } ?? principal
        let isForAnyone: Bool = (accounts.array ?? [accounts]).contains("*")
        // A statement for a service admits only its own account, unless a condition says otherwise.
        let isForOrganization: Bool = statement["Condition"]?.text.lowercased().contains("aws:sourceorg") == true
        return isForAnyone || isForOrganization ? ["any account that meets the conditions"] : []
    }

    private static func isLimited(_ conditions: JSONObject, to owner: AccountID) -> Bool {
        conditions.members.contains { block in
            guard !["Not", "IfExists", "Null", "ForAllValues"].contains(where: { block.key.contains($0) }) else {
                return false
            }
            return (block.value.object?.members ?? []).contains { test in
                accountKeys.contains(test.key.lowercased())
                    && (test.value.array ?? [test.value]).allSatisfy { $0.text.mentionedAccounts == [owner] }
            }
        }
    }

    /// The statements of a policy without those that admit outsiders; nil if it has none of them.
    static func removing(from text: String, besides owner: AccountID) -> [JSONValue]? {
        let statements: [JSONValue] = PolicyTree(stored: text)?.statementsOf2012 ?? []
        let kept: [JSONValue] = statements.filter { admitted(by: $0, besides: owner).isEmpty }
        return kept.count < statements.count ? kept : nil
    }
}
