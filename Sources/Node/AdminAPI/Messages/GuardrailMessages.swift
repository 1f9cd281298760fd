import AccessPolicy
import Advice
import Authorization
import EventModel
import NodeSettings
import NodeSupport
import Router
import RuleCatalog

/// The request of `POST /guardrails/put`.
package struct GuardrailInput: AdminBody {
    package static let usage: String = usage(#"{"name": NAME, "attachments": [TARGET, ...], "policy": TEXT}"#)
    package static let isClosed: Bool = true
    package var name: String
    /// Organizations, paths in them, and accounts.
    package var attachments: [String]
    /// The text of the document.
    package var policy: String

    package init(name: String, attachments: [String], policy: String) {
        self.name = name
        self.attachments = attachments
        self.policy = policy
    }

    package init(_ guardrail: Guardrail) {
        self.init(
            name: guardrail.name,
            attachments: guardrail.attachments.map(\.description),
            policy: guardrail.document
        )
    }

    static func attachments(_ texts: [String]) throws -> [Guardrail.Attachment] {
        try texts.map { text in
            guard let target = Guardrail.Attachment(text) else {
                throw AdminRefusal(
                    "'\(text.prefix(64))' is no organization like o-acme, no path like o-acme/r-1/ou-2, and no account"
                )
            }
            return target
        }
    }

    /// Throws an `AdminRefusal` unless it is valid as a new guardrail.
    package func guardrail() throws -> Guardrail {
        let guardrail = Guardrail(name: name, attachments: try Self.attachments(attachments), document: policy)
        if let fault = guardrail.fault { throw AdminRefusal(fault) }
        return guardrail
    }
}

extension GuardrailInput {
    /// The same, and it also refuses a Deny that can never match.
    func guardrail(checkedBy router: EventRouter) throws -> Guardrail {
        let given: Guardrail = try guardrail()
        try given.refuseDeadDeny(in: router)
        return given
    }
}

extension Guardrail {
    /// Throws for a Deny that can never match, unless the guardrail is stored with this policy already.
    func refuseDeadDeny(in router: EventRouter) throws {
        let decider: PolicyDecider = router.decider
        guard decider.guardrails[name]?.document.utf8.elementsEqual(document.utf8) != true,
            let fault = deadDeny(in: router)
        else { return }
        let advisor: PolicyTreeAdvice = PolicyTreeAdvice(attachment: .guardrail, vocabulary: decider.vocabulary)
        let warnings: [String] = advisor.all(on: document).map(\.description)
        // Commands escape the line breaks of a refusal.
        let details: String = warnings.isEmpty ? "" : " (\(warnings.joined(separator: "; ")))"
        throw AdminRefusal("nothing is changed, because \(fault)\(details)")
    }

    /// Why a Deny can never match, given the actions of a node, its regions and those of AWS; nil if all can.
    func deadDeny(in router: EventRouter) -> String? {
        deadDeny(
            with: router.decider.vocabulary,
            regions: router.catalog.state.regions?.union(NodeConfiguration.commonRegions)
        )
    }
}

/// The request of `POST /guardrails/remove`.
package struct GuardrailNameInput: AdminBody {
    package static let usage: String = usage(#"{"name": NAME}"#)
    package static let isClosed: Bool = true
    package var name: String

    package init(name: String) { self.name = name }
}

/// The request of `POST /guardrails/places`.
package struct PlaceInput: AdminBody {
    package static let usage: String = usage(#"{"account": ACCOUNT, "place": ORGANIZATION, PATH, "none" or "unknown"}"#)
    package static let isClosed: Bool = true
    /// The ``place`` of an account that is in no organization.
    package static let outside: String = "none"
    /// The ``place`` that withdraws a declaration.
    package static let unknown: String = "unknown"
    package var account: String
    package var place: String

    package init(account: String, place: String) {
        self.account = account
        self.place = place
    }

    /// Nil if ``place`` is not valid.
    package var value: AccountPlace? {
        if place == Self.outside { return .outside }
        if place == Self.unknown { return .unknown }
        switch Guardrail.Attachment(place) {
        case .organization(let id)?: return .member(OrganizationPlace(id: id))
        case .path(let path)?: return .member(OrganizationPlace(id: String(path.prefix { $0 != "/" }), paths: [path]))
        case .account?, nil: return nil
        }
    }
}

/// A cell or an edge that may not enforce the present guardrails.
package struct GuardrailLagView: Codable, Equatable, Sendable {
    package var name: String
    /// `cell` or `edge`.
    package var role: String
    package var problem: String
    /// True if it has responded and does not take the guardrails, so that it will not follow by itself.
    package var refuses: Bool?
}

/// The response to a change of the guardrails.
package struct GuardrailChangeView: AdminOutput, JSONRecord {
    /// False if the cell had this state already.
    package var changed: Bool
    /// What is doubtful about the policy or its attachments.
    package var warnings: [String]
    package var lagging: [GuardrailLagView]
}

/// The response to `GET /guardrails`.
package struct GuardrailListing: AdminOutput, JSONRecord {
    package struct Item: Codable, Sendable {
        package var name: String
        /// `scp`, `rcp` or both.
        package var types: [String]
        package var attachments: [String]
        /// The attachments that bind no account that the cell knows. An edge names none.
        package var unmatched: [String]
        package var policy: String
        /// True for a guardrail that version 0.4.0 has stored. It takes forwarding and replays for calls of the account's root.
        package var bindsOwnWorkAsRoot: Bool?
    }

    /// An account whose organization the operator has declared.
    package struct Place: Codable, Sendable {
        package var account: String
        /// An organization, a path, or `none`.
        package var place: String
    }

    package var guardrails: [Item]
    package var places: [Place]
    /// The cell from which this node has them; nil if they are changed here.
    package var source: String?
    package var lagging: [GuardrailLagView]
}
