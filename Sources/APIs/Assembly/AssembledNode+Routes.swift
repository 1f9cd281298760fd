import Authorization
import BusFeeds
import EventModel
import EventsAPI
import Functions
import Mappings
import Pipes
import Queues
import Router
import SansIO
import ServiceKit
import Subscribers

/// The routes of stored resources. Each function returns those of one resource, as it is now.
extension AssembledNode {
    func routes(ofRule name: String, on bus: BusAddress) -> [StoredRoute] {
        guard let rule = router.catalog.state.rule(name, on: bus) else { return [] }
        let events: [CausedEvents] = rule.causedEvents(work: router.context.work(of: bus.account))
        return rule.targets.flatMap { (target: Target) -> [StoredRoute] in
            let revision: TargetRevision = TargetRevision(bus: bus, rule: name, target: target)
            let kind: any TargetKind = router.targets.kinds.prepare(revision)
            return router.targets.routes(of: kind, named: bus.ruleARN(name), events: events)
        }
    }

    func routes(ofSubscriber key: ResourceKey) -> [StoredRoute] {
        guard let record = subscribers.table[key], !record.isRevoked else { return [] }
        let (name, context): (String, RouterContext) = (record.arn.description, router.context)
        let inbound: StoredRoute = StoredRoute(record.bus.description, of: key.account, FeedHop.action, on: name) {
            FeedHop(record.link, in: context).refusalToEnter(.any, work: context.work(of: key.account))
        }
        let revision: TargetRevision = SubscriberTarget.revision(
            for: record.arn,
            bus: record.bus,
            isOrdered: record.isOrdered,
            configuration: record.configuration,
            key: 0
        )
        let events: [CausedEvents] = [CausedEvents(sources: [], detailTypes: [], isFromRule: true)]
        return [inbound]
            + router.targets.routes(of: router.targets.kinds.prepare(revision), named: name, events: events)
    }

    func routes(ofPipe key: ResourceKey) -> [StoredRoute] {
        guard let pipe = pipes.table[key] else { return [] }
        let reader: AccessRequest.Subject = .role(arn: pipe.role, session: key.name, account: key.account)
        let events: [CausedEvents] = [pipes.events(of: pipe, at: key)]
        let stages: [ARN] = [pipe.enrichment, pipe.target].compactMap(\.self)
        return routes(reading: pipe.source.description, as: reader, for: key.pipeARN, region: key.region)
            + stages.flatMap { (arn: ARN) -> [StoredRoute] in
                let sender: PipeSender = PipeSender(pipe: key, role: pipe.role, to: arn, dispatcher: router.targets)
                return router.targets.routes(of: sender.kind, named: key.pipeARN, events: events)
            }
    }

    func routes(ofMapping key: ResourceKey) -> [StoredRoute] {
        guard let mapping = mappings.table[key],
            let function = functions.port.function(named: mapping.function, region: key.region, account: key.account),
            let role = function.role
        else { return [] }
        let session: String = String(function.unqualifiedARN.split(separator: ":").last ?? "")
        let reader: AccessRequest.Subject = .role(arn: role, session: session, account: key.account)
        return routes(reading: mapping.queue.description, as: reader, for: key.mappingARN, region: key.region)
    }

    private func routes(reading queue: String, as reader: AccessRequest.Subject, for arn: String, region: String)
        -> [StoredRoute]
    {
        let account: AccountID = reader.account
        return ["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"].map { (action: String) in
            StoredRoute(arn, of: account, action, on: queue) { [router] in
                let found: PolicyResource = router.resources.resource(named: queue, caller: account, region: region)
                let request: AccessRequest = AccessRequest(
                    subject: reader,
                    action: action,
                    resource: router.context.isRemote(found.account) ? found.inRemoteCell : found,
                    origin: .node(in: region)
                )
                let verdict: AccessVerdict = router.decider.decide(request, work: router.context.work(of: account))
                guard case .denied(let text) = verdict else { return nil }
                return text
            }
        }
    }
}
