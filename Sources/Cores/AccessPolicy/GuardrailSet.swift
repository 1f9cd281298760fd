import EventModel
import SansIO

/// The guardrails of a trust domain, or those of them that concern a node.
public struct GuardrailSet: Sendable, Equatable {
    /// The most guardrails that an operator can make.
    public static let maximumCount: Int = 100

    /// In the byte order of their names.
    public let guardrails: [Guardrail]

    /// Creates a set of guardrails with different names.
    public init(_ guardrails: [Guardrail] = []) {
        self.guardrails = guardrails.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
    }

    /// Whether there is no guardrail.
    public var isEmpty: Bool { guardrails.isEmpty }

    /// The guardrail of a name.
    package subscript(name: String) -> Guardrail? { guardrails.first { TextKey($0.name) == TextKey(name) } }

    /// The set with a guardrail, which replaces one of the same name.
    public func putting(_ guardrail: Guardrail) -> GuardrailSet {
        GuardrailSet(removing(guardrail.name).guardrails + [guardrail])
    }

    /// The set without the guardrail of a name.
    public func removing(_ name: String) -> GuardrailSet {
        GuardrailSet(guardrails.filter { TextKey($0.name) != TextKey(name) })
    }

    /// Whether one of them binds an account.
    public func binds(_ account: AccountID, in place: OrganizationPlace?) -> Bool {
        guardrails.contains { $0.binds(account, in: place) }
    }
}

/// What a node knows about the organization of an account.
public enum AccountPlace: Hashable, Sendable {
    /// The account is in this organization.
    case member(OrganizationPlace)
    /// The account is in no organization.
    case outside
    /// The node has not learned it yet.
    case unknown

    /// The place of a member; nil for any other account.
    public var organization: OrganizationPlace? {
        guard case .member(let place) = self else { return nil }
        return place
    }
}

/// Knows the organizations of the accounts of a trust domain.
public protocol AccountPlaces: AnyObject {
    /// The organization of an account. Decisions wait for the answer, so it must come from memory.
    func place(of account: AccountID) -> AccountPlace
}
