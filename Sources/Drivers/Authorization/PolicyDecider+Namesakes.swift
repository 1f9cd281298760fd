import AccessPolicy
import EventModel
import SansIO

/// The name of a user or role within its account, which is unique whatever its path and letter case.
package struct PrincipalKey: Hashable, Sendable, CustomStringConvertible {
    package let kind: PrincipalDeclaration.Kind
    @TextKey package private(set) var name: String

    package init(_ kind: PrincipalDeclaration.Kind, named name: String) {
        self.kind = kind
        self.name = name.lowercased()
    }

    /// Reads ``description``.
    package init?(_ text: String) {
        let parts: [String] = text.split(separator: "/", maxSplits: 1).map(String.init)
        guard parts.count == 2, let kind = PrincipalDeclaration.Kind(rawValue: parts[0]),
            PrincipalDeclaration.fault(name: parts[1], path: "/") == nil
        else { return nil }
        self.init(kind, named: parts[1])
    }

    package var description: String { "\(kind.rawValue)/\(name)" }
}

/// The users and roles that have taken the name of a former one, while some policies may still grant to that one.
package struct Namesakes {
    /// By the account and the name of a namesake: the accounts with such policies.
    private var obstacles: [AccountID: [PrincipalKey: Set<AccountID>]] = [:]
    /// Called with a namesake, its account, and the account for which it waits. It must decide nothing.
    package var onWait: (PrincipalKey, _ of: AccountID, _ at: AccountID) -> Void = { _, _, _ in }

    package mutating func keep(_ name: PrincipalKey, of account: AccountID, from owners: Set<AccountID>) {
        obstacles[account, default: [:]][name] = owners.isEmpty ? nil : owners
        if obstacles[account]?.isEmpty == true { obstacles[account] = nil }
    }

    var isEmpty: Bool { obstacles.isEmpty }

    /// Why a principal of this cell must wait before it uses the resources of an account; nil if it need not.
    func refusal(of subject: AccessRequest.Subject, at owner: AccountID) -> String? {
        if case .remote = subject { return nil }
        guard let names = obstacles[subject.account], let parsed = PrincipalName(subject.name) else { return nil }
        let name = PrincipalKey(parsed.kind, named: parsed.name)
        guard names[name]?.contains(owner) == true else { return nil }
        onWait(name, subject.account, owner)
        return GuardrailRefusal.undecidedText(
            because: "\(parsed.arn) has the name of a former \(parsed.kind.rawValue), whose grants in account \(owner) "
                + "have not ended yet. They end as soon as the cell of that account responds."
        )
    }
}

extension PolicyDecider {
    /// Why a request that the policies allow must wait; nil if it need not.
    func postponement(of request: AccessRequest) -> String? {
        if !removedAccounts.isEmpty, let text = removalRefusal(of: request) { return text }
        // Only the policy of a resource can grant to a name.
        guard !namesakes.isEmpty, request.needsAllow, !isSupposing,
            request.policy != nil || request.resourceAccount != request.subject.account
        else { return nil }
        return namesakes.refusal(of: request.subject, at: request.resourceAccount)
    }

    /// The same for a caller who may assume a role.
    func verdict(allowing subject: AccessRequest.Subject, toAssume role: String) -> AccessVerdict {
        guard !namesakes.isEmpty, let owner = PrincipalName(role)?.account else { return .allowed }
        return namesakes.refusal(of: subject, at: owner).map(AccessVerdict.denied) ?? .allowed
    }
}
