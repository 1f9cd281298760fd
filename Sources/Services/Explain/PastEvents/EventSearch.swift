import EventModel
import Router
import SansIO

/// What the steps of one call for past events share: the query, what its reader may see, and the page so far.
final class EventSearch {
    let router: EventRouter
    let query: EventQuery
    let reader: StoryReader
    /// The budget of the call, on which the reader's policies draw.
    let work: WorkBudget
    var page: EventPage = EventPage()
    /// What the search has cost so far, in steps of a ``WorkBudget``.
    var steps: Int = 0

    private let showsRule: (String) -> Bool
    private var buses: [BusAddress: Bool] = [:]
    private var rules: [TextKey: Bool] = [:]
    private static let policySteps: Int = 20_000
    private static let stepsPerExcerptByte: Int = 16

    init(
        _ query: EventQuery,
        for reader: StoryReader,
        in router: EventRouter,
        work: WorkBudget,
        showsRule: @escaping (String) -> Bool
    ) {
        self.router = router
        self.query = query
        self.reader = reader
        self.work = work
        self.showsRule = showsRule
    }

    var owner: WorkOwner { .account(reader.account) }

    /// Whether the query covers a bus. This asks no policy.
    func covers(_ bus: BusAddress) -> Bool {
        bus.account == reader.account && bus.region == query.region && (query.bus == nil || query.bus == bus)
    }

    /// No filter may look at an event before this has allowed its bus. Otherwise, the pages would tell of hidden values.
    func shows(_ bus: BusAddress) -> Bool {
        if let known = buses[bus] { return known }
        steps += Self.policySteps
        let verdict: Bool = covers(bus) && reader.sees(bus.arn)
        buses[bus] = verdict
        return verdict
    }

    /// Whether the reader may know the targets of a rule, by its ARN.
    func shows(rule: String) -> Bool {
        if let known = rules[TextKey(rule)] { return known }
        steps += Self.policySteps
        let verdict: Bool = showsRule(rule)
        rules[TextKey(rule)] = verdict
        return verdict
    }

    /// The bus of a rule, if the query covers it. Schedules, pipes and invocations have none.
    func bus(ofRule arn: String) -> BusAddress? {
        guard let place = BusAddress.rule(arn: arn), place.rule != TargetRevision.invocationRule else { return nil }
        return covers(place.bus) ? place.bus : nil
    }

    /// A target as the catalog has it; nil once it is replaced or deleted, and nothing waits for it.
    func place(of key: UInt64) -> HistoryFact.Place? {
        router.catalog.state.revision(key).map {
            HistoryFact.Place(key: key, rule: $0.ruleARN, id: $0.target.id, arn: $0.target.arn)
        }
    }

    /// Whether the recorded fields of an event have the wanted values.
    func hasFields(_ excerpt: @autoclosure () -> [UInt8]?) -> Bool {
        guard let compare = query.fields else { return true }
        let text: [UInt8]? = excerpt()
        let budget: WorkBudget = work.successor()
        budget.spend((text?.count ?? 0) * Self.stepsPerExcerptByte)
        let verdict: EventQuery.FieldVerdict = text.map { compare($0, budget) } ?? .notRecorded
        steps += budget.spent
        if verdict == .notRecorded { page.note(.notRecorded) }
        return verdict == .matches
    }
}
