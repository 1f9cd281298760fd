import EventModel
import SansIO
import TypedInput

/// Deny statements that the operator attaches to accounts, and that no policy of a tenant can override (decision 82).
public struct Guardrail: Sendable, Equatable {
    /// What a statement binds.
    public enum Kind: String, Sendable, CaseIterable {
        /// A statement without principals binds what the attached accounts do.
        case serviceControl = "scp"
        /// A statement with principals binds what anybody does to the resources of the attached accounts.
        case resourceControl = "rcp"
    }

    /// The longest document.
    public static let maximumBytes: Int = 10 << 10
    /// The most attachments of one guardrail.
    public static let maximumAttachments: Int = 100
    private static let maximumNameBytes: Int = 64

    /// The name, which refusals show to tenants.
    public let name: String
    /// In the byte order of their texts, and without duplicates.
    public let attachments: [Attachment]
    /// The text of the policy.
    public let document: String
    /// Whether it also takes Busbar's own work for calls of the account's root, as the guardrails that version 0.4.0 has stored do.
    public package(set) var bindsOwnWorkAsRoot: Bool = false
    /// Nil if the document cannot be read. No request that it might bind can then be decided.
    let policy: CompiledPolicy?
    /// For each statement that covers ``ClassicCounterpart``s, the keys of rules on which it depends. Nil for any other.
    private(set) var classicFacts: [SubscriberRule.Facts?]

    /// Creates a guardrail from any texts. Check ``fault`` before a new one is stored.
    public init(name: String, attachments: [Attachment], document: String) {
        self.name = name
        self.attachments = Set(attachments).sorted {
            $0.description.utf8.lexicographicallyPrecedes($1.description.utf8)
        }
        self.document = document
        policy = PolicyDocument(stored: document, attachment: .guardrail).map { CompiledPolicy($0) }
        classicFacts = (policy?.document.statements ?? []).map { $0.isClassic ? SubscriberRule.Facts(of: $0) : nil }
    }

    /// The same as version 0.6.0 enforces it: each statement denies only what it names.
    package var withoutCounterparts: Guardrail {
        var literal: Guardrail = self
        literal.classicFacts = classicFacts.map { _ in nil }
        return literal
    }

    /// The same with other attachments.
    package func attached(to attachments: [Attachment]) -> Guardrail {
        var changed = Guardrail(name: name, attachments: attachments, document: document)
        changed.bindsOwnWorkAsRoot = bindsOwnWorkAsRoot
        return changed
    }

    /// The kinds of its statements.
    public var kinds: [Kind] {
        let statements: [PolicyStatement] = policy?.document.statements ?? []
        return Kind.allCases.filter { kind in
            statements.contains { ($0.principals == nil) == (kind == .serviceControl) }
        }
    }

    /// Why this cannot be a new guardrail; nil if it can.
    public var fault: String? {
        attachments.isEmpty ? Self.attachmentRule : attachmentFault ?? contentFault
    }

    private static let attachmentRule: String =
        "a guardrail is attached to between 1 and \(maximumAttachments) organizations, paths or accounts"

    /// Nil unless it has too many attachments.
    package var attachmentFault: String? { attachments.count > Self.maximumAttachments ? Self.attachmentRule : nil }

    /// Why a new guardrail cannot have this name or this policy; nil if it can.
    package var contentFault: String? {
        guard Self.isName(name) else {
            return "the name of a guardrail has 1 to \(Self.maximumNameBytes) letters, digits, hyphens and underscores"
        }
        guard document.utf8.count <= Self.maximumBytes else {
            return "the policy is longer than \(Self.maximumBytes) bytes"
        }
        do throws(PolicyError) {
            let statements: [PolicyStatement] = try PolicyDocument(parsing: document, attachment: .guardrail).statements
            guard let index = statements.firstIndex(where: { $0.effect == .allow }) else { return nil }
            return "statement \(index + 1) is an Allow, but a guardrail can only deny. To permit only some actions, "
                + "deny the others with NotAction"
        } catch {
            return "the policy is not valid: \(error)"
        }
    }

    /// Whether it is attached to an account, or to the account's place in an organization.
    public func binds(_ account: AccountID, in place: OrganizationPlace?) -> Bool {
        attachments.contains { $0.covers(account, in: place) }
    }

    /// Compares the texts byte for byte.
    public static func == (left: Guardrail, right: Guardrail) -> Bool {
        TextKey(left.name) == TextKey(right.name) && left.attachments == right.attachments
            && TextKey(left.document) == TextKey(right.document)
            && left.bindsOwnWorkAsRoot == right.bindsOwnWorkAsRoot
    }

    static func isName(_ text: String) -> Bool {
        (1...maximumNameBytes).contains(text.utf8.count) && text.utf8.allSatisfy(isNameByte)
    }

    static func isNameByte(_ byte: UInt8) -> Bool {
        (0x30...0x39).contains(byte) || (0x41...0x5A).contains(byte) || (0x61...0x7A).contains(byte)
            || byte == UInt8(ascii: "-") || byte == UInt8(ascii: "_")
    }
}

extension Guardrail {
    /// The accounts that a guardrail binds.
    public enum Attachment: Hashable, Sendable, CustomStringConvertible {
        /// Those of an organization, e.g. `o-acme`.
        case organization(String)
        /// Those at or below a path, which ends with a slash, e.g. `o-acme/r-1/ou-2/`.
        case path(String)
        /// One account.
        case account(AccountID)

        /// Reads an account's twelve digits, an organization, or a path with or without its last slash.
        public init?(_ text: String) {
            if let account = AccountID(text) {
                self = .account(account)
                return
            }
            guard let place = TypedOrganization(text), place.isPlain else { return nil }
            self = place.names.count == 1 ? .organization(place.id) : .path(place.path)
        }

        /// The text that ``init(_:)`` reads.
        public var description: String {
            switch self {
            case .organization(let text), .path(let text): text
            case .account(let account): account.description
            }
        }

        /// Whether it binds an account that has this place.
        package func covers(_ account: AccountID, in place: OrganizationPlace?) -> Bool {
            switch self {
            case .account(let attached): return attached == account
            case .organization(let id): return place?.id.utf8.elementsEqual(id.utf8) ?? false
            case .path(let path):
                // A declared path may lack its last slash.
                return (place?.paths ?? []).contains {
                    $0.utf8.starts(with: path.utf8) || $0.utf8.elementsEqual(path.utf8.dropLast())
                }
            }
        }
    }
}
