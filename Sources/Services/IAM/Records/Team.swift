import EventModel

/// People who may sign in to an account through the console's provider. Its only record is a role with a reserved path.
package struct Team: Equatable, Sendable {
    package enum Access: String, CaseIterable, Sendable {
        case readOnly = "read-only"
        case full
        /// Only what the account's own policies on the role allow.
        case custom
    }

    package static let path: String = "/busbar-teams/"
    static let policyName: String = "BusbarTeam"
    private static let readingActions: [String] = [
        "busbar:Get*", "busbar:List*", "busbar:Describe*", "busbar:Test*", "events:List*", "events:Describe*",
        "sqs:List*", "sqs:Get*", "scheduler:List*", "scheduler:Get*", "pipes:List*", "pipes:Describe*",
        "cloudwatch:Get*",
    ]

    package let name: String
    /// The provider's URL without the scheme.
    package let provider: String
    package let clientID: String
    package var groups: [String] = []
    package var subjects: [String] = []
    package var access: Access = .readOnly
    package var sessionSeconds: Int = 3_600

    package init(name: String, provider: String, clientID: String) {
        (self.name, self.provider, self.clientID) = (name, provider, clientID)
    }

    package static func owns(role arn: String) -> Bool {
        ARN(arn)?.resource.hasPrefix("role\(path)") ?? false
    }

    package func roleARN(in account: AccountID) -> String { "arn:aws:iam::\(account):role\(Self.path)\(name)" }

    func check() throws(IAMError) {
        let isName: Bool = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_+=,.@-".contains($0)) }
        guard isName, (1...64).contains(name.utf8.count) else {
            throw IAMError(.validation, "a team's name has 1 to 64 letters, digits or characters of _+=,.@-")
        }
        guard !groups.isEmpty || !subjects.isEmpty else {
            throw IAMError(.validation, "a team needs a group or a subject; otherwise everybody could sign in")
        }
        // A policy would read `${` as a variable.
        if let odd = (groups + subjects).first(where: { $0.isEmpty || $0 == "*" || $0.contains("${") }) {
            throw IAMError(.validation, "groups and subjects are compared exactly, and cannot be \"\(odd)\"")
        }
        guard (3_600...43_200).contains(sessionSeconds) else {
            throw IAMError(.validation, "a session may last 1 to 12 hours")
        }
    }

    func trustPolicy(in account: AccountID) -> String {
        func statement(_ test: String, _ claim: String, _ values: [String]) -> JSONValue? {
            var conditions: JSONObject = ["StringEquals": .object(["\(provider):aud": .string(clientID)])]
            var keys: JSONObject = conditions[test]?.object ?? [:]
            keys["\(provider):\(claim)"] = JSONValue(texts: values)
            conditions[test] = .object(keys)
            let statement: JSONObject = [
                "Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity",
                "Principal": .object(["Federated": .string("arn:aws:iam::\(account):oidc-provider/\(provider)")]),
                "Condition": .object(conditions),
            ]
            return values.isEmpty ? nil : .object(statement)
        }
        let statements: [JSONValue?] = [
            statement("ForAnyValue:StringEquals", "groups", groups), statement("StringEquals", "sub", subjects),
        ]
        return Self.document(statements.compactMap { $0 })
    }

    fileprivate static func document(_ statements: [JSONValue]) -> String {
        JSONValue.object(["Version": "2012-10-17", "Statement": .array(statements)]).text
    }
}

extension Team {
    /// Nil for any other identity.
    init?(_ role: IAMIdentity) {
        guard role.isTeam, let text = role.trust?.text,
            let statements = JSONObject(untrusted: Array(text.utf8), maximumDepth: 16)?["Statement"]?.array,
            let arn = statements.first?.object?["Principal"]?.object?["Federated"]?.string
        else { return nil }
        let provider: String = String(arn.drop { $0 != "/" }.dropFirst())
        let tests: [JSONObject] = statements.flatMap { $0.object?["Condition"]?.object?.members ?? [] }
            .compactMap(\.value.object)
        func values(_ claim: String) -> [String] {
            tests.compactMap { $0["\(provider):\(claim)"] }.flatMap { $0.array ?? [$0] }.compactMap(\.string)
        }
        self.init(name: role.name, provider: provider, clientID: values("aud").first ?? "")
        (groups, subjects, sessionSeconds) = (values("groups"), values("sub"), role.maximumSessionSeconds)
        access = Access.allCases.first { Self.policy(for: $0) == role.inlinePolicies[Self.policyName] } ?? .custom
    }

    static func policy(for access: Access) -> String? {
        guard access != .custom else { return nil }
        let actions: JSONValue = access == .full ? "*" : JSONValue(texts: readingActions)
        return document([.object(["Effect": "Allow", "Action": actions, "Resource": "*"])])
    }
}

extension IAMIdentity {
    var isTeam: Bool { kind == .role && path.hasPrefix(Team.path) }
}
