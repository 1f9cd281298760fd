import AccessPolicy
import Authorization
import EventModel
import Foundation
import Router
import TestSupport

/// Stands for the registry, and puts the guardrail `g` in force. JSON is written with single quotes.
final class GuardrailOperator: AccountPlaces {
    static let page: String =
        (try? String(contentsOf: ProjectRoot.url.appending(path: "docs/operations/guardrails.md"), encoding: .utf8))
        ?? ""

    /// The policy of the manual, for the organization `o-acme` and with the addresses of the scenes' clients.
    static let perimeter: String =
        page.components(separatedBy: "```json").dropFirst().first?.components(separatedBy: "```")[0]
        .replacing("192.168.0.0/16", with: "192.0.2.0/24") ?? ""

    static let acme = AccountPlace.member(OrganizationPlace(id: "o-acme"))

    private let known: [AccountID: AccountPlace]

    init(_ known: [AccountID: AccountPlace] = [:]) { self.known = known }

    func place(of account: AccountID) -> AccountPlace { known[account] ?? .outside }

    /// A document of one Deny with these fields.
    static func denying(_ fields: String, as kind: Guardrail.Kind) -> String {
        let principal = kind == .resourceControl ? "'Principal':'*'," : ""
        return "{'Version':'2012-10-17','Statement':{'Effect':'Deny',\(principal)\(fields)}}".replacing("'", with: "\"")
    }

    /// Nil removes the guardrail.
    func enforce(_ document: String?, on target: String = DenyScene.account, in decider: PolicyDecider) {
        let attachments = [Guardrail.Attachment(target)].compactMap { $0 }
        let guardrails = document.map { [Guardrail(name: "g", attachments: attachments, document: $0)] } ?? []
        decider.enforce(GuardrailSet(guardrails), places: self)
    }
}

extension DenyScene {
    /// Attaches a Deny with these fields to the account, or nothing.
    func guardrail(_ fields: String?, as kind: Guardrail.Kind = .serviceControl) {
        GuardrailOperator().enforce(fields.map { GuardrailOperator.denying($0, as: kind) }, in: router.decider)
    }
}
