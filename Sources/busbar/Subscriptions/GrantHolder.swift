import EventModel
import SansIO

/// An account or an organization in the policy of a bus.
struct GrantHolder: Equatable, CustomStringConvertible {
    enum Kind: CaseIterable {
        case account, organization

        /// Those whom a statement names.
        func members(of statement: JSONValue) -> [String] {
            let path: [String] =
                self == .account ? ["Principal", "AWS"] : ["Condition", "StringEquals", "aws:PrincipalOrgID"]
            let list: JSONValue? = path.reduce(statement) { (value: JSONValue?, key: String) in value?.object?[key] }
            return list?.elements.compactMap(\.string) ?? []
        }

        func principal(of members: [String]) -> JSONValue {
            self == .account ? .object(["AWS": .strings(members)]) : "*"
        }
    }

    let kind: Kind
    let id: String

    var description: String { "\(kind == .account ? "account" : "organization") \(id)" }
    /// For the beginning of a sentence.
    var subject: String { "\(kind == .account ? "Account" : "Organization") \(id)" }
}
