import Authorization
import EventModel
import Health
import KeyManagement
import PeerProtocol
import Polling
import Router
import SansIO

/// Tells other cells what became of events that they have sent here, as far as the policies allow everyone who gets the report.
final class HopResponder {
    private unowned let router: EventRouter
    private let pollers: PollerRegistry
    private let health: HealthMonitor
    private let describeCell: (AccountID) -> [String]
    private var searches: Int = 0

    /// The most searches of the history for other cells at a time. Callers retry beyond it.
    private static let maximumSearches: Int = 16
    private static let overload: String = "The cell is explaining too many events."

    init(_ explainer: Explainer) {
        (router, pollers, describeCell) = (explainer.router, explainer.pollers, explainer.describeCell)
        health = explainer.health
    }

    func respond(to call: IncomingCall, with respond: @escaping (CallResponse) -> Void) {
        guard var question = HopQuestion(decoding: call.body), question.sender.account == call.source,
            ARN(question.place)?.account == call.account.description
        else { return respond(.rejected("The question is malformed.")) }
        guard searches < Self.maximumSearches else {
            return respond(.unavailable(Self.overload))
        }
        question.sender.organization = call.organization
        report(question) { respond(.success($0.encoded)) }
    }

    /// The action that lets another account know what happened at a bus or queue.
    static func action(for place: String) -> String {
        ARN(place)?.service == "sqs" ? "sqs:GetQueueAttributes" : "events:DescribeRule"
    }

    private func report(_ question: HopQuestion, completion: @escaping (HopReport) -> Void) {
        guard shows(question.place, question) else { return completion(.hidden(question.place, id: question.id)) }
        let began = router.clock.now
        let isBus = BusAddress(arn: question.place) != nil
        let sender = isBus ? question.sender.principal : HistoryKey.sender(question.sender.account)
        let scope = StoryScope(place: question.place, sender: sender) { [self] in
            shows($0.arn, question)
        }
        searches += 1
        let work: WorkBudget = work(for: question)
        LocalStory.collect(question.id, within: scope, for: viewer(of: question), in: router, work: work) {
            [self] local in
            searches -= 1
            var budget = question.budget
            budget.time -= router.clock.now - began
            let explainer = Explainer(router, pollers: pollers, health: health, describeCell: describeCell)
            var follower = HopFollower(
                explainer: explainer,
                budget: budget,
                audience: question.audience + [question.sender]
            )
            follower.shows = { [self] in shows($0, question) }
            follower.complete(local) { story, finding in
                var report: HopReport = HopReport(status: .explained, finding: finding, lines: story.lines)
                report.hops = story.hops
                report.briefLines = story.briefLines
                completion(report)
            }
        }
    }

    private func work(for question: HopQuestion) -> WorkBudget {
        router.context.work(about: ARN(question.place).flatMap { AccountID($0.account) })
    }

    private func shows(_ place: String, _ question: HopQuestion) -> Bool {
        let resource = router.resources.resource(named: place, caller: question.sender.account, region: nil)
        // A report quotes values of the event, and errors of targets.
        if let bus = BusAddress(arn: place), !viewer(of: question).seesEvents(of: bus) { return false }
        let work: WorkBudget = router.context.work(about: resource.account)
        return Self.askers(of: question, about: resource).allSatisfy { asker in
            router.decider.decide(asker.request(Self.action(for: place), on: resource), work: work).isAllowed
        }
    }

    /// An event may return to an account that it has passed, which needs no permission for its own resources.
    private static func askers(of question: HopQuestion, about resource: PolicyResource) -> [Asker] {
        [question.sender] + question.audience.filter { $0.account != resource.account }
    }

    /// Shows only what everyone may see who gets the report.
    private func viewer(of question: HopQuestion) -> PayloadViewer {
        let work: WorkBudget = work(for: question)
        let region: String = ARN(question.place)?.region ?? ""
        let reader: PayloadReader = PayloadReader(account: question.sender.account, region: region, keyUser: nil) {
            [decider = router.decider] bus in
            Self.askers(of: question, about: bus).contains { asker in
                decider.hidesFields(from: asker.request("busbar:TailEvents", on: bus), work: work)
            }
        }
        return router.viewer(for: reader)
    }
}

extension HopReport {
    /// The same whether or not the place exists, and whoever lacks the permission.
    static func hidden(_ place: String, id: String) -> HopReport {
        let text =
            "The owner does not tell what became of the event. Its policy would have to allow "
            + "\(HopResponder.action(for: place)) to each account that sent the event from cell to cell."
        return .gap(.hidden, text, advice: askThere(id))
    }
}
