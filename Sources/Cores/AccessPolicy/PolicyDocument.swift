/// A policy as parsed and checked, with its text byte for byte as it was given (spec: control §8.1).
public struct PolicyDocument: Sendable, Equatable {
    /// What a policy is attached to.
    public enum Attachment: Hashable, Sendable {
        /// A resource, such as an event bus or a queue: statements name principals.
        case resource
        /// A user or role, or a boundary of one: statements name no principals.
        case identity
        /// A role, to state who may assume it. Statements name principals but no resources, because the role itself is the
        /// resource.
        case trust
        /// The accounts of a ``Guardrail``: each statement may name principals.
        case guardrail
    }

    /// How strictly a text is checked.
    public enum Mode: Hashable, Sendable {
        /// For a policy that somebody wants to set. It is refused if leaving out an ``UnreadableValue`` would widen access.
        case new
        /// For a policy that was accepted earlier. It loads with such a value, whose condition then fails closed.
        case stored
    }

    /// The version of the policy language.
    public enum Version: String, Hashable, Sendable {
        /// Without policy variables. A policy that states no version has this one.
        case v2008 = "2008-10-17"
        /// With policy variables.
        case v2012 = "2012-10-17"
    }

    /// The maximum size of a policy, whatever it is attached to. Services have lower limits of their own.
    public static let maximumBytes = 131_072

    /// The text as given, without a byte-order mark.
    public let text: String
    /// What the policy is attached to.
    public let attachment: Attachment
    /// The version, or its default if the text states none.
    public let version: Version
    /// The `Id`, if any.
    public let id: String?
    /// The statements in order.
    public let statements: [PolicyStatement]

    /// Where the values of the top-level members stand in the text.
    let layout: Layout

    struct Layout: Sendable, Equatable {
        var version: Range<Int>?
        var id: Range<Int>?
        var statements: [Range<Int>] = []
        /// Whether `Statement` is an object instead of an array.
        var hasSingleStatement = false
    }

    /// Parses and checks a policy.
    ///
    /// - Parameters:
    ///   - text: the JSON text.
    ///   - attachment: what the policy is attached to.
    ///   - mode: whether the policy is new or stored.
    /// - Throws: ``PolicyError`` with the place of the first fault.
    public init(parsing text: String, attachment: Attachment = .resource, mode: Mode = .new) throws(PolicyError) {
        try self.init(parsing: text, attachment: attachment, mode: mode, requiresARNs: true)
    }

    /// Parses the policy of a queue, whose resources need not be ARNs (spec: control §13.2).
    package init(parsingQueuePolicy text: String, mode: Mode = .new) throws(PolicyError) {
        try self.init(parsing: text, attachment: .resource, mode: mode, requiresARNs: false)
    }

    /// A stored policy of any kind; nil if it cannot be read.
    package init?(stored text: String, attachment: Attachment) {
        try? self.init(parsing: text, attachment: attachment, mode: .stored, requiresARNs: attachment != .resource)
    }

    private init(parsing text: String, attachment: Attachment, mode: Mode, requiresARNs: Bool) throws(PolicyError) {
        let text: String = Self.withoutByteOrderMark(text)
        var parser = PolicyParser(text: Array(text.utf8), attachment: attachment, mode: mode)
        parser.requiresARNs = requiresARNs
        try parser.parse()
        self.text = text
        self.attachment = attachment
        version = parser.version
        id = parser.id
        statements = parser.statements
        layout = parser.layout
    }

    /// Editors of Windows begin a file with a byte-order mark, and the tools of AWS send it along.
    static func withoutByteOrderMark(_ text: String) -> String {
        text.unicodeScalars.first == "\u{FEFF}" ? String(text.unicodeScalars.dropFirst()) : text
    }

    /// Those of `aws:ResourceAccount`, `aws:ResourceOrgID` and `aws:ResourceOrgPaths` that its conditions or variables use.
    public var resourceKeys: [String] {
        let keys: [KnownConditionKey] = [.resourceAccount, .resourceOrganizationID, .resourceOrganizationPaths]
        return keys.filter { key in statements.contains { $0.uses(key) } }.map(\.name)
    }

    /// Compares the texts byte for byte, and the attachments.
    public static func == (left: PolicyDocument, right: PolicyDocument) -> Bool {
        left.attachment == right.attachment && left.text.utf8.elementsEqual(right.text.utf8)
    }
}

/// One statement of a policy.
public struct PolicyStatement: Sendable, Hashable {
    /// What a matching statement does.
    public enum Effect: String, Hashable, Sendable {
        /// Grants the request.
        case allow = "Allow"
        /// Refuses the request, whatever else grants it.
        case deny = "Deny"

        /// Only a trust policy may have it in any letter case (spec: control §8.1).
        package init?(_ name: String, in attachment: PolicyDocument.Attachment) {
            guard attachment == .trust else {
                self.init(rawValue: name)
                return
            }
            let lowered: [UInt8] = Bytes.lowercasedASCII(name)
            guard let effect = [Self.allow, .deny].first(where: { Bytes.lowercasedASCII($0.rawValue) == lowered })
            else {
                return nil
            }
            self = effect
        }
    }

    /// The values of an element, or of its `Not` form.
    public struct Patterns: Hashable, Sendable {
        /// Whether the statement applies to everything except these values.
        public var isNegated: Bool
        /// The values as written.
        public var values: [String]
    }

    /// The principals of a statement.
    public struct Principals: Hashable, Sendable {
        /// Whether the statement applies to everyone except these principals.
        public var isNegated: Bool
        /// The principals as written, in order.
        public var names: [Name]

        /// One principal.
        public enum Name: Hashable, Sendable {
            /// `*`
            case everyone
            /// A twelve-digit account id or an ARN.
            case aws(String)
            /// A service, e.g. `events.amazonaws.com`.
            case service(String)
            /// An identity provider, by its ARN.
            case federated(String)
            /// A canonical user id. Only S3 uses these, so it matches nobody.
            case canonicalUser(String)

            /// The name as written.
            public var text: String {
                switch self {
                case .everyone: "*"
                case .aws(let text), .service(let text), .federated(let text), .canonicalUser(let text): text
                }
            }
        }
    }

    /// One key under one operator.
    public struct Condition: Hashable, Sendable {
        /// The operator.
        public var comparison: ConditionOperator
        /// The key as written.
        public var key: String
        /// The values as text, as written.
        public var values: [String]
    }

    /// The statement id, if any.
    public var sid: String?
    /// What the statement does when it matches.
    public var effect: Effect
    /// Nil in identity policies.
    public var principals: Principals?
    /// `Action` or `NotAction`.
    public var actions: Patterns
    /// `Resource` or `NotResource`.
    public var resources: Patterns
    /// The conditions, all of which must hold.
    public var conditions: [Condition]
}

extension PolicyStatement {
    /// Whether a condition has a key, or a value has it as a variable.
    func uses(_ key: KnownConditionKey) -> Bool {
        func isVariable(in value: String) -> Bool {
            guard value.utf8.contains(UInt8(ascii: "$")) else { return false }
            let name: [UInt8] = Bytes.lowercasedASCII(key.name)
            return Bytes.lowercasedASCII(value).split(separator: UInt8(ascii: "{")).dropFirst().contains {
                $0.drop { $0 == UInt8(ascii: " ") }.starts(with: name)
            }
        }
        return resources.values.contains(where: isVariable)
            || conditions.contains { ConditionKey($0.key).known == key || $0.values.contains(where: isVariable) }
    }
}
