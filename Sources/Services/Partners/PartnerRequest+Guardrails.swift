import AccessPolicy
import Authorization
import Delivery
import EventModel
import Router
import ServiceKit

extension PartnerRequest {
    /// The response if guardrails refuse the entries; nil if they do not.
    ///
    /// They see Busbar put the events to the customer's bus for the partner. The cell of each account asks about its own kind.
    func refusal(by kind: Guardrail.Kind, in router: EventRouter) -> EventsResponse? {
        let partner: AccountID = key.account
        guard !entries.isEmpty, router.decider.isGuarded(kind == .serviceControl ? partner : offer.customer) else {
            return nil
        }
        let subject: AccessRequest.Subject = router.context.root(of: partner)
        let sender: EventSender = EventSender(
            subject: subject,
            name: subject.name,
            isRule: false,
            isRoot: true,
            origin: .ownWork(in: key.region)
        )
        let failure: DeliveryFailure? = router.intake.rules.guardrailFailure(
            of: IntakePath(to: bus, by: sender),
            sources: [key.name],
            detailTypes: entries.map(\.detailType),
            only: kind
        )
        return failure.map {
            refusal($0.isRetryable ? EntryCode.throttled : EntryCode.accessDenied, $0.message.withoutQuotes)
        }
    }
}
