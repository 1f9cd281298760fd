/// How a text is compared with a pattern. Other tables of ``PolicyTables`` contain the pattern's bytes or its program.
struct PatternReference: Sendable {
    enum Kind: UInt8, Sendable {
        /// Any text.
        case anything
        /// The bytes `text`.
        case exact
        /// Any text that begins with the bytes `text`.
        case prefix
        /// Other wildcards: program number `index`.
        case program
        /// Policy variables: template number `index`.
        case template
    }

    var kind: Kind
    var text: ByteSlice
    var index: Int32
}

/// A range of rows of another table.
struct TableRange: Sendable {
    var start: Int32
    var count: Int32

    static let empty = TableRange(start: 0, count: 0)

    var range: Range<Int> { Int(start)..<Int(start) + Int(count) }
}

/// A principal as a statement names it.
struct CompiledPrincipal: Sendable {
    enum Kind: UInt8, Sendable {
        case everyone
        /// The account with number `account`.
        case account
        /// An ARN: the bytes `text`.
        case arn
        /// A service: the bytes `text`.
        case service
        /// The ARN of an identity provider: the bytes `text`.
        case federated
        /// A kind of principal that no caller can have.
        case nobody
    }

    var kind: Kind
    var account: UInt64
    var text: ByteSlice
}

/// A condition with its values in tables.
struct CompiledCondition: Sendable {
    var comparison: ConditionOperator.Comparison
    var quantifier: ConditionOperator.Quantifier
    var isNegated: Bool
    var ifExists: Bool
    /// The number of the key. Zero if it has none; then `keyName` is its name.
    var keyCode: UInt8
    var keyName: ByteSlice
    /// `Bool` and `Null`: whether `true`, or `false`, is among the values.
    var takesTrue: Bool
    var takesFalse: Bool
    /// Whether the outcome depends on the unique ID in `aws:userid`.
    var needsUniqueID: Bool
    /// The values: rows of `patterns` for texts (six rows for each ARN), of `numbers`, or of `addresses`.
    var values: TableRange
    /// How many of the last rows of `values` are ``ConditionValue/deferred(_:)``.
    var deferredCount: Int32 = 0
    /// Whether an unreadable value decides the condition against the caller.
    var failsClosed: Bool
    var hasUnreadableValue: Bool = false
    /// Whether it can be part of an ``EventLimit``.
    var limitsEvents: Bool = false

    var deferredRows: Range<Int> { values.range.suffix(Int(deferredCount)) }
}

/// A statement with its elements in tables.
struct CompiledStatement: Sendable {
    var isDeny: Bool
    var hasPrincipals: Bool
    var notPrincipals: Bool
    var notActions: Bool
    var notResources: Bool
    var admitsOnlyOwnServices: Bool
    var principals: TableRange
    var actions: TableRange
    var resources: TableRange
    var conditions: TableRange
}

/// A compiled policy: flat tables of plain values over one pool of bytes. A decision therefore follows no references,
/// changes no reference counts and allocates nothing, except for policy variables and for pieces of over 64 characters
/// between two wildcards.
struct PolicyTables: Sendable {
    var pool: [UInt8] = []
    var statements: [CompiledStatement] = []
    var principals: [CompiledPrincipal] = []
    var patterns: [PatternReference] = []
    var conditions: [CompiledCondition] = []
    var numbers: [Int128] = []
    var addresses: [AddressRange] = []
    var programs: [GlobProgram] = []
    var templates: [TextTemplate] = []
}

/// A policy that is prepared for decisions. It is created once, when the policy is set, and used for every request.
public final class CompiledPolicy: Sendable {
    /// The policy.
    public let document: PolicyDocument
    let tables: PolicyTables
    /// Whether a condition depends on the organization of the caller's account.
    public let asksForOrganization: Bool
    /// Whether a condition or a variable depends on the account that owns the resource, or on its organization.
    package let asksForOwner: Bool
    /// What it withholds from subscribers, with the indexes of the statements.
    package let limits: [(index: Int, limit: EventLimit)]

    /// Compiles a policy.
    public init(_ document: PolicyDocument) {
        self.document = document
        let keys: [KnownConditionKey?] = [.principalOrganizationID, .principalOrganizationPaths]
        asksForOrganization = document.statements.contains { statement in
            statement.conditions.contains { keys.contains(ConditionKey($0.key).known) }
        }
        var compiler = PolicyCompiler(version: document.version, attachment: document.attachment)
        for statement in document.statements {
            compiler.add(statement)
        }
        tables = compiler.tables
        limits = compiler.tables.limits(of: document)
        let ownerKeys: [KnownConditionKey?] = [.resourceAccount, .resourceOrganizationID, .resourceOrganizationPaths]
        asksForOwner =
            compiler.tables.conditions.contains { ownerKeys.contains(KnownConditionKey(rawValue: $0.keyCode)) }
            || compiler.tables.templates.contains { $0.slots.contains { ownerKeys.contains($0.key.known) } }
    }

    /// Parses and compiles a policy that is already in force, in the mode ``PolicyDocument/Mode/stored``.
    ///
    /// - Parameters:
    ///   - text: the JSON text.
    ///   - attachment: what the policy is attached to.
    /// - Throws: ``PolicyError`` with the place of the first fault.
    public convenience init(
        parsing text: String,
        attachment: PolicyDocument.Attachment = .resource
    ) throws(PolicyError) {
        self.init(try PolicyDocument(parsing: text, attachment: attachment, mode: .stored))
    }
}
